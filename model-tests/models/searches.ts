/**
 * All searches of the model checker. New models must be added here.
 *
 * A search is a model with its bounds, named `family/subject`. A family is loaded only when it is
 * needed, because `npm run check -- mutants` starts a process for each of many short searches.
 */

import type { Search } from "../model-checker/search.ts";

const zab = async () => (await import("./zab/zab-searches.ts")).ZAB_SEARCHES;

/** By family: loads a list that has its searches. Several families may share a list. */
const FAMILIES: Readonly<Record<string, () => Promise<readonly Search[]>>> = {
  zab,
  repair: zab,
  serving: zab,
  "sync-plan": zab,
  login: async () => (await import("./login/login-model.ts")).LOGIN_SEARCHES,
  identity: async () => (await import("./identity-model.ts")).IDENTITY_SEARCHES,
  election: async () => (await import("./election/election-searches.ts")).ELECTION_SEARCHES,
  joined: async () => (await import("./joined/joined-searches.ts")).JOINED_SEARCHES,
  reconfig: async () => (await import("./reconfig/reconfig-searches.ts")).RECONFIG_SEARCHES,
  contender: async () => (await import("./contender-model.ts")).CONTENDER_SEARCHES,
  sessions: async () => (await import("./sessions/sessions-searches.ts")).SESSIONS_SEARCHES,
  servers: async () => (await import("./servers/servers-searches.ts")).SERVERS_SEARCHES,
  disks: async () => (await import("./disks/disks-searches.ts")).DISKS_SEARCHES,
};

/** The family of a search's name. For the name of a family, that is the name itself. */
export function familyOf(name: string): string {
  return name.split("/", 1)[0] as string;
}

/** The searches of these families; by default, of all. An unknown family has none. */
export async function searchesOf(families = Object.keys(FAMILIES)): Promise<Search[]> {
  const searches: Search[] = [];
  for (const [family, load] of Object.entries(FAMILIES)) {
    if (!families.includes(family)) continue;
    searches.push(...(await load()).filter(({ name }) => familyOf(name) === family));
  }
  return searches;
}

/** Throws if there is no such search. */
export async function searchNamed(name: string): Promise<Search> {
  const search = (await searchesOf([familyOf(name)])).find((candidate) => candidate.name === name);
  if (search === undefined) throw new Error(`There is no search named ${name}.`);
  return search;
}
