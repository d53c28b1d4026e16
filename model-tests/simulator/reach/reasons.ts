/**
 * Why the simulator does not reach some code. unreached.txt lists the places, and
 * `npm run simulate -- --reach` fails for an unreached place in a file without a reason.
 *
 * A key is the beginning of a path. The first key that fits a file applies to it.
 */

/** What is not simulated. Code in these files may be added without being reached. */
const LEFT_OUT: Readonly<Record<string, string>> = {
  "spec/proof/": "It is a part of the checks.",
  "spec/invariants/": "It is a part of the checks.",
  "spec/models/": "It is a part of the checks.",
  "spec/recipes/": "It belongs to the client; the check `recipes` runs it.",
  "spec/connection/client-connection": "It belongs to the client, which few runs use.",
  "spec/ensemble/login":
    "Logins between servers are run by the host; the check `security` tests them.",
  "src/server/auth/": "TLS, SASL and Kerberos are not simulated; the check `security` tests them.",
  "src/server/config/": "A run has a valid zoo.cfg with few of the keys; unit tests try the rest.",
  "src/server/requests/audit.ts": "The audit log is not simulated.",
};

const DEFENSIVE =
  "Checks for what correct callers never do, or for an input that comes after the end.";
const OPERATORS =
  "Files that an operator has copied, restored or edited; the check `operators` makes those.";
const BAD_PEER =
  "Packets that a correct server never sends; the check `zab` and unit tests send such.";
const APACHE = "Apache's servers and files are not simulated.";
const MODELS = "Only the model checker saves and restores a role.";
const DAMAGE =
  "Kinds and places of damage that the faults do not hit; the check `storage` tries more.";
const READ_ERRORS = "The simulated disk fails only writes.";
const MEMORY = "No run really reaches the limits on memory, lists and unread output.";
const PORTS = "A simulated port never moves, and only the quorum port is ever taken.";
const NULL_PATHS = "No request has a null path or a frame without a header.";
const LATER_EPOCH = "No fault leaves a server with the history of a later epoch outside.";
const TIMING = "Orders of events that the generator allows, but that are too rare for this search.";
const LONG_STOP = "No client stays busy for so long that a stopping server gives up waiting.";
const SECRETS = "Sessions with zoetrope.sessionSecretFile are not simulated.";
const AUDIT = "The audit log is not simulated.";
const TOOLS = "Functions that only commands, pages or tests call.";

/** The reasons for the unreached places of other files. Each place has one of those of its file. */
const GAPS: Readonly<Record<string, readonly string[]>> = {
  "spec/election/election.machine.ts": ["A check of the event's type, which always holds.", TIMING],
  "spec/ensemble/histories.ts": [OPERATORS],
  "spec/ensemble/identity.ts": [APACHE, TIMING],
  "spec/ensemble/learner-handler.machine.ts": [BAD_PEER],
  "spec/ensemble/lineage.ts": [OPERATORS, TOOLS],
  "spec/ensemble/witnesses.ts": [OPERATORS],
  "spec/peer/learner.states.ts": ["NEWLEADER has always arrived before the log was truncated."],
  "spec/peer/peer.machine.ts": ["A check of the event's type, which always holds."],
  "spec/storage/recovery-setup.ts": [OPERATORS, READ_ERRORS],
  "spec/storage/recovery.machine.ts": [OPERATORS, READ_ERRORS],
  "spec/storage/storage.machine.ts": ["No disk is damaged so often that the scrubber gives up."],
  "spec/suspicion/cluster-view.ts": [LATER_EPOCH],
  "src/server/admin/": [
    "Unknown or disabled commands, unusual characters, and probes during rare troubles.",
  ],
  "src/server/leadership-transfer.ts": [LONG_STOP, DEFENSIVE],
  "src/server/persistence/adler32": [
    "The fallback for a Node.js without WebAssembly's vector instructions.",
  ],
  "src/server/persistence/commit-mark.ts": [OPERATORS],
  "src/server/persistence/disk-client.ts": [DEFENSIVE],
  "src/server/persistence/earlier-records.ts": ["No run has the files of an earlier build."],
  "src/server/persistence/epoch-files.ts": [READ_ERRORS],
  "src/server/persistence/epoch-metadata.ts": [DAMAGE, TIMING],
  "src/server/persistence/epoch-store.ts": [DEFENSIVE],
  "src/server/persistence/file-names.ts": ["Only the real host calls this."],
  "src/server/persistence/job.ts": [DEFENSIVE],
  "src/server/persistence/log/": [DAMAGE, DEFENSIVE, READ_ERRORS, TIMING],
  "src/server/persistence/new-history.ts": ["Every restore has a valid epoch."],
  "src/server/persistence/purge.ts": ["The simulated disk never fails to list or remove a file."],
  "src/server/persistence/recovery.ts": [OPERATORS, READ_ERRORS, DAMAGE, DEFENSIVE],
  "src/server/persistence/scrubber.ts": [
    "No fault removes the files in use, and the scrubber runs without its pause.",
    READ_ERRORS,
    TIMING,
  ],
  "src/server/persistence/snapshot/": [DAMAGE, APACHE, "No log takes long to replay.", TIMING],
  "src/server/persistence/storage": [
    "No server is damaged so often that it gives up.",
    OPERATORS,
    DEFENSIVE,
    TIMING,
  ],
  "src/server/replication/election/": [
    BAD_PEER,
    DEFENSIVE,
    "Each server has one address, and none leads to another member.",
    TIMING,
  ],
  "src/server/replication/ensemble-member.ts": [PORTS, OPERATORS],
  "src/server/replication/links/leader-connection.ts": [BAD_PEER, DEFENSIVE, TIMING],
  "src/server/replication/leader/early-learners.ts": [BAD_PEER, DEFENSIVE],
  "src/server/replication/leader/history-sender.ts": [
    "No log vanishes or is damaged while it is sent to a learner.",
  ],
  "src/server/replication/leader/leader-broadcast.ts": [MODELS],
  "src/server/replication/leader/leader-role.ts": [MODELS, BAD_PEER, APACHE],
  "src/server/replication/leader/learner-handler.ts": [BAD_PEER, APACHE, TIMING],
  "src/server/replication/leader/learner-master.ts": [MEMORY, APACHE, TOOLS, TIMING],
  "src/server/replication/leader/primary.ts": [
    MEMORY,
    DEFENSIVE,
    "No snapshot has lost a session.",
    TIMING,
  ],
  "src/server/replication/learner/": [MODELS, BAD_PEER, APACHE],
  "src/server/replication/membership/address-book.ts": [BAD_PEER],
  "src/server/replication/membership/ensemble-identity.ts": [APACHE],
  "src/server/replication/membership/": [
    MODELS,
    BAD_PEER,
    "No run edits the list of servers after a reconfig, or has one with bad ports or turned off.",
    TIMING,
  ],
  "src/server/replication/observer/observed-server.ts": [
    "No other program has a follower's port.",
    TIMING,
  ],
  "src/server/replication/observer/observer-master.ts": [BAD_PEER, APACHE],
  "src/server/replication/services/own-history.ts": [OPERATORS],
  "src/server/replication/membership/own-ports.ts": [PORTS],
  "src/server/replication/peer.ts": [OPERATORS, "No standalone server ends its role.", TIMING],
  "src/server/replication/links/plausibility-checks.ts": [BAD_PEER],
  "src/server/replication/replica/replica.ts": [BAD_PEER],
  "src/server/replication/services/role-services.ts": ["A default that a real server replaces."],
  "src/server/replication/failure-detection/suspicion-effects.ts": [LATER_EPOCH],
  "src/server/replication/failure-detection/disk-watch.ts": [MEMORY],
  "src/server/replication/failure-detection/link-watch.ts": [
    "No synchronization stalls for long while heartbeats pass; the check `scenarios` causes that.",
  ],
  "src/server/replication/failure-detection/suspicion.ts": [TIMING],
  "src/server/replication/links/packet-link.ts": ["A search writes no trace."],
  "src/server/persistence/verify-file.ts": [TOOLS],
  "src/server/requests/client-service.ts": [
    MEMORY,
    LONG_STOP,
    AUDIT,
    "maxCnxns is never set.",
    DEFENSIVE,
    TIMING,
  ],
  "src/server/requests/connection/": [
    MEMORY,
    LONG_STOP,
    SECRETS,
    "No SASL login succeeds.",
    DEFENSIVE,
    TIMING,
  ],
  "src/server/requests/keeper/": [
    MEMORY,
    "No client asks for another framing or for the largest request size.",
    DEFENSIVE,
  ],
  "src/server/requests/read/": [
    MEMORY,
    NULL_PATHS,
    "The limits of multiRead are never set.",
    DEFENSIVE,
  ],
  "src/server/requests/requests.ts": [
    MEMORY,
    "All servers of a run have Keeper's extensions or none, and no tree has a node /keeper.",
    TIMING,
  ],
  "src/server/requests/scheduler/": [
    MEMORY,
    NULL_PATHS,
    "No client has SASL or a kilobyte of identities.",
    DEFENSIVE,
  ],
  "src/server/requests/write/": [
    MEMORY,
    "The limits of quotas and the paths of setACL are always valid.",
    DEFENSIVE,
    TIMING,
  ],
  "src/server/server-view.ts": [TOOLS, TIMING],
  "src/server/server.ts": [PORTS, AUDIT, DEFENSIVE],
  "src/server/sessions/apache-peers.ts": [APACHE],
  "src/server/sessions/authority.ts": [OPERATORS, DEFENSIVE],
  "src/server/sessions/gate.ts": [TIMING],
  "src/server/sessions/leases.ts": [TIMING],
  "src/server/sessions/local-sessions.ts": [DEFENSIVE],
  "src/server/sessions/session-ids.ts": [SECRETS],
  "src/server/sessions/session-tracker.ts": [DEFENSIVE],
  "src/server/tree/acl/": [
    "All clients have one IPv4 address, and ACLs name no IPv6, SASL or x509 identity.",
    MEMORY,
  ],
  "src/server/tree/data-tree.ts": [TOOLS],
  "src/server/tree/database.ts": [
    APACHE,
    "No session owns more paths than its closeSession can list.",
  ],
  "src/server/tree/lineage.ts": ["No run has a thousand epochs."],
  "src/server/tree/owned-nodes.ts": [
    "No node vanishes while a list of owned nodes is read in steps.",
  ],
  "src/server/tree/quota.ts": [
    "Quotas are always set and removed whole, as zkCli does.",
    "No session owns more paths than its closeSession can list.",
  ],
  "src/server/tree/store/": ["Trees are small, and no two paths have the same CRC.", TOOLS],
  "src/server/tree/tree-edits.ts": [
    "No session owns more paths than its closeSession can list.",
    "Txns that no leader makes.",
    TIMING,
  ],
  "src/server/tree/tree-loader.ts": [DAMAGE, TOOLS],
  "src/server/tree/tree-snapshotter.ts": [
    "No closeSession with unlisted nodes falls into a snapshot; fuzzy-snapshot.test.ts has such.",
  ],
  "src/server/tree/watches/": [NULL_PATHS, "No run has a thousand watches.", TOOLS],
  "src/server/sessions/expiry-report.ts": [
    "No session expires with more nodes than fit into one message.",
  ],
  "src/server/tree/ephemeral-owner.ts": [
    "No run has TTL nodes that its servers cannot read as such.",
  ],
  "src/server/tree/subtree-sizes.ts": ["No run asks for a missing, hidden or large subtree."],
};

function lookUp<T>(table: Readonly<Record<string, T>>, file: string): T | undefined {
  return Object.entries(table).find(([beginning]) => file.startsWith(beginning))?.[1];
}

/** Whether the simulator makes no attempt to reach all of this file. */
export const isLeftOut = (file: string): boolean => lookUp(LEFT_OUT, file) !== undefined;

/** Why places of this file are not reached; undefined if no reason is known. */
export const reasonFor = (file: string): string | undefined =>
  lookUp(LEFT_OUT, file) ?? lookUp(GAPS, file)?.join(" ");
