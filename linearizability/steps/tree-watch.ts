import { formatZxid, type SessionId } from "../../spec/vocabulary.ts";
import { OpCode } from "../../src/common/protocol/opcodes.ts";
import { decodeTxn, REFUSAL_CXID, type Txn } from "../../src/common/protocol/txn.ts";
import type { Server } from "../../src/server/server.ts";
import { before } from "../refinement/intercept.ts";
import { formatValue } from "../server-rules/difference.ts";
import { checkLeaderTxn } from "../server-rules/leader-txns.ts";
import { differenceAfter, treeDifference } from "../server-rules/replicas.ts";
import type { RuleJudge } from "../server-rules/rules.ts";
import { type Reference, ReferenceTrees } from "./reference-trees.ts";

export class TreeWatch {
  /**
   * The sessions whose clients have sent a closeSession with the xid 0, which an expiry has too.
   */
  readonly closing = new Set<SessionId>();

  readonly #verdict: RuleJudge;
  readonly #trees = new ReferenceTrees();

  /** The reference trees of the servers that serve. */
  readonly #models = new WeakMap<Server, Reference>();

  constructor(verdict: RuleJudge) {
    this.#verdict = verdict;
  }

  /** To be called for each new process. */
  watch(server: Server): void {
    before(server.storage.log, "append", (zxid, entry) => {
      // A standalone server uses the zxids again that a crash has lost.
      const isNew = server.config.standalone || !this.#trees.has(zxid);
      if (isNew) this.#proposed(server, decodeTxn(Buffer.from(entry)));
    });

    before(server.service, "committed", (txn) => this.#applied(server, txn));

    server.trace.watchers.add((chart, _state, _content, event) => {
      if (chart !== "peer" || event.type !== "RECOVERED") return;

      const isComplete = server.database.exact && !server.member.peer.context.damaged;
      if (isComplete) this.#compare(server, "has loaded its snapshot and log");
    });
  }

  /** Compares the whole tree when the server begins to serve, and when it is told to stop. */
  stepped(server: Server, { isStopping }: { readonly isStopping: boolean }): void {
    const { database, view } = server;

    // While a fuzzy snapshot is being completed, the tree need not match any zxid.
    if (view.mode() === null || !database.exact) {
      this.#models.delete(server);
      return;
    }
    if (this.#models.has(server) && !isStopping) return;

    this.#models.set(server, this.#compare(server, isStopping ? "is stopped" : "begins to serve"));
  }

  /** A digest only says that the tree is wrong. The reference tree says where. */
  reportsMismatch(server: Server): void {
    this.#compare(server, "reports a digest mismatch");
  }

  /** Compares the server's whole tree with a new reference, and returns that. */
  #compare({ database, config }: Server, when: string): Reference {
    const zxid = database.lastProcessedZxid;
    const model = this.#trees.at(zxid);

    this.#require(
      treeDifference(database, model.tree),
      () => `s${config.serverId} ${when} at ${formatZxid(zxid)}`,
    );
    return model;
  }

  #proposed(server: Server, txn: Txn): void {
    const { type, cxid, sessionId } = txn;
    const isAskedFor = type === OpCode.closeSession && this.closing.has(sessionId);

    this.#trees.add(txn, server.database.lastProcessedZxid, (previous) => {
      const hasNoRequest = cxid === 0 ? !isAskedFor : cxid === REFUSAL_CXID;
      if (hasNoRequest) checkLeaderTxn(txn, previous, server, this.#verdict);
    });
  }

  #applied(server: Server, txn: Txn): void {
    const model = this.#models.get(server);
    if (model === undefined) return;

    // Within one step, a server can lose its leader and apply the txns that it has logged.
    if (server.view.mode() === null) {
      this.#models.delete(server);
      return;
    }

    const { zxid, body } = txn;
    this.#trees.advance(model, zxid);
    this.#require(
      differenceAfter(server.database, model.tree, txn),
      () => `s${server.config.serverId} has applied ${formatZxid(zxid)}, ${formatValue(body)}`,
    );
  }

  #require(wrong: string | null, when: () => string): void {
    this.#verdict.require("TreeFollowsModel", wrong === null, () => `when ${when()}, ${wrong}`);
  }
}
