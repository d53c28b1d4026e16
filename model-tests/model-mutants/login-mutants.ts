/**
 * Mutants of the SASL login between servers: each lacks one of the login's rules. Most are tried
 * against an impostor, a peer without the password. `killer` is the property that must detect a
 * mutant, and `depth` the length of the shortest counterexample.
 */

import { not } from "xstate";
import { hot } from "../../spec/chart-actions.ts";
import type { StateOf } from "../../spec/chart-states.ts";
import { loginMachine } from "../../spec/ensemble/login.machine.ts";
import type { LoginEnd } from "../../spec/invariants/login.invariants.ts";
import { QUORUM_LOGIN } from "../../src/common/protocol/digest-md5.ts";
import type { Mutant } from "../checker/search.ts";
import { type LoginRules, PRODUCTION_LOGIN } from "../models/login/login-end.ts";
import {
  LOGIN_BOUNDS,
  LOGIN_IS_INVISIBLE,
  type LoginPeers,
  loginModel,
  MEMBERS_GET_THROUGH,
} from "../models/login/login-model.ts";
import { type ChartNode, changed, withGuards } from "./chart-variants.ts";

const SENT = "A1 NothingSentBeforeProof";
const BELIEVED = "A2 NothingBelievedBeforeProof";
const DEADLINE = "A3 LoginHasDeadline";

interface Variant extends Pick<Mutant, "name" | "story" | "killer" | "depth"> {
  /** Default: "impostor". */
  readonly peers?: LoginPeers;
  readonly rules: Partial<LoginRules>;
}

/** A transition that accepts the peer. */
const opens = { target: "#login.open", actions: "connection.announce" };

/** The chart with a guard that always has this value. */
const withGuard = (name: string, value: boolean) => ({
  machine: withGuards(loginMachine, { [name]: () => value }),
});

/** The chart with these fields of a state replaced. */
const withFields = (state: StateOf<typeof loginMachine> | "", fields: object) => ({
  machine: changed(loginMachine, { [state]: (node: ChartNode) => Object.assign(node, fields) }),
});

/** The chart with these transitions of a state replaced; `{}` ignores the event. */
const withEvents = (state: StateOf<typeof loginMachine> | "", events: object) => ({
  machine: changed(loginMachine, {
    [state]: (node: ChartNode) => Object.assign(node.on ?? {}, events),
  }),
});

/** One end draws the same random bytes on every connection. */
const sameNonceAt = (end: LoginEnd["side"]): Partial<LoginRules> => ({
  cryptography: (side, connection) =>
    PRODUCTION_LOGIN.cryptography(side, side === end ? 0 : connection),
});

const VARIANTS: readonly Variant[] = [
  {
    name: "the login is one-sided",
    story: "As in an earlier version: the connecting end believes any packet that says success.",
    killer: BELIEVED,
    depth: 3,
    rules: {
      machine: changed(withGuard("serverProvedItself", true).machine, {
        connecting: (node) =>
          Object.assign(node.on ?? {}, {
            SUCCESS: node.states?.["awaitingProof"]?.on?.["SUCCESS"],
          }),
      }),
    },
  },
  {
    name: "the proof is not checked",
    story: "An impostor sends a challenge, ignores the response and claims success.",
    killer: BELIEVED,
    depth: 4,
    rules: withGuard("serverProvedItself", true),
  },
  {
    name: "success needs no challenge",
    story: "An impostor skips the challenge, and so owes no proof.",
    killer: BELIEVED,
    depth: 3,
    rules: withEvents("connecting.awaitingChallenge", { SUCCESS: opens }),
  },
  {
    name: "a refusal is taken for no SASL",
    story: "The connecting end goes on without a login if the other does not take part.",
    killer: BELIEVED,
    depth: 3,
    rules: withEvents("connecting", { REFUSAL: opens }),
  },
  {
    name: "learnerRequireSasl is ignored",
    story: "The connecting end does not log in.",
    killer: BELIEVED,
    depth: 2,
    rules: withGuard("learnerRequireSasl", false),
  },
  {
    name: "votes do not wait for the proof",
    story: "On the election port, everything after the introduction is sent at once.",
    killer: SENT,
    depth: 4,
    rules: withEvents("connecting", { WRITE: hot("output.introduce") }),
  },
  {
    name: "votes are released with the response",
    story: "The connecting end has proved itself, but the other has not.",
    killer: SENT,
    depth: 5,
    rules: withFields("connecting.awaitingProof", { entry: ["response.send", "output.release"] }),
  },
  {
    name: "serverRequireSasl is ignored",
    story: "A peer that does not log in is let in.",
    killer: BELIEVED,
    depth: 3,
    rules: withGuard("serverRequireSasl", false),
  },
  {
    name: "a wrong response is accepted",
    story: "Any answer to the challenge will do.",
    killer: BELIEVED,
    depth: 5,
    peers: "servers",
    rules: withEvents("accepting.awaitingResponse", { WRONG_RESPONSE: opens }),
  },
  {
    name: "the response may be skipped",
    story: "An impostor asks for a challenge and goes on with its messages.",
    killer: BELIEVED,
    depth: 3,
    rules: withEvents("accepting.awaitingResponse", { OTHER_BYTES: opens }),
  },
  {
    name: "a silent peer is let in",
    story: "An impostor waits until the time for the login is over.",
    killer: BELIEVED,
    depth: 3,
    rules: withFields("accepting", { after: { loginLimit: opens } }),
  },
  {
    name: "a peer that ends is let in",
    story: "An impostor sends an introduction and closes the connection.",
    killer: BELIEVED,
    depth: 3,
    rules: withEvents("accepting", { ENDED: opens }),
  },
  {
    name: "a bad introduction is passed on",
    story: "The election is left to reject it.",
    killer: BELIEVED,
    depth: 3,
    rules: withEvents("accepting.awaitingIntroduction", { BAD_INTRODUCTION: opens }),
  },
  {
    name: "the challenge is always the same",
    story: "A recorded response is accepted.",
    killer: BELIEVED,
    depth: 4,
    rules: sameNonceAt("accepting"),
  },
  {
    name: "the cnonce is always the same",
    story: "A recorded challenge and its proof are accepted.",
    killer: BELIEVED,
    depth: 4,
    rules: sameNonceAt("connecting"),
  },
  {
    name: "response and proof are the same hash",
    story: "An impostor returns the response as its proof.",
    killer: BELIEVED,
    depth: 4,
    rules: {
      cryptography: (side, connection) => {
        const usual = PRODUCTION_LOGIN.cryptography(side, connection);
        const ofProof = Buffer.from(`:${QUORUM_LOGIN.uri}`);
        const ofResponse = Buffer.from(`AUTHENTICATE${ofProof}`);
        return {
          ...usual,
          hash: (name, bytes) => usual.hash(name, ofProof.equals(bytes) ? ofResponse : bytes),
        };
      },
    },
  },
  {
    name: "the accepting end waits for ever",
    story: "Silent peers use up the file descriptors.",
    killer: DEADLINE,
    depth: 2,
    rules: withFields("accepting", { after: {} }),
  },
  {
    name: "the connecting end waits for ever",
    story: "A silent peer keeps the election channel to the member whose address it has.",
    killer: DEADLINE,
    depth: 2,
    rules: withFields("connecting", { after: {} }),
  },
  {
    name: "a login is always required",
    story: "An ensemble cannot be changed to logins by rolling restarts.",
    killer: MEMBERS_GET_THROUGH,
    depth: 2,
    peers: "servers",
    rules: withGuard("serverRequireSasl", true),
  },
  {
    name: "a close during the login is lost",
    story: "The connection of a server that has only introduced itself stays open.",
    killer: MEMBERS_GET_THROUGH,
    depth: 4,
    peers: "servers",
    rules: withEvents("connecting", { FINISH: {} }),
  },
  {
    name: "an optional login is not read",
    story: "Without serverRequireSasl, the packets of a login reach the election or Zab.",
    killer: LOGIN_IS_INVISIBLE,
    depth: 3,
    peers: "servers",
    rules: withFields("accepting", {
      always: { guard: not("serverRequireSasl"), target: "anonymous" },
    }),
  },
];

export const LOGIN_MUTANTS: readonly Mutant[] = VARIANTS.map(
  ({ name, peers = "impostor", rules, ...rest }) => ({
    ...rest,
    name: `login: ${name}`,
    bounds: LOGIN_BOUNDS[peers],
    load: async () => loginModel(peers, { ...PRODUCTION_LOGIN, ...rules }),
  }),
);
