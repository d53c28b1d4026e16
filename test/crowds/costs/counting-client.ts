/** The client that sends expensive requests. It counts all that it gets from its server. */

import type { Reply } from "../../../harness/wire/raw-client.ts";
import { plain, type RawRequest } from "../../../harness/wire/raw-requests.ts";
import { TcpClient } from "../../../harness/wire/tcp-client.ts";
import { errorName } from "../../../src/common/protocol/error-codes.ts";
import { OpCode } from "../../../src/common/protocol/opcodes.ts";
import { replyError } from "../reply-error.ts";
import type { Tally } from "../tally.ts";

export class CountingClient extends TcpClient {
  /** The opcode of each request, by its xid. */
  readonly #opCodes: number[] = [];

  #nextReplyWaiter: ((reply: Reply) => void) | null = null;

  constructor(port: number, tally: Tally) {
    super(port);
    this.onNotification = () => tally.add("events");
    this.onLost = () => tally.add("disconnections");
    this.onReply = (reply) => {
      const opCode = this.#opCodes[reply.xid];
      tally.add(errorName(replyError(opCode, reply)));
      this.#nextReplyWaiter?.(reply);
      this.#nextReplyWaiter = null;

      // The server now closes the connection, as the client has asked.
      if (opCode === OpCode.closeSession) this.drop();
    };
  }

  override pipeline(requests: readonly RawRequest[], firstXid = this.nextXid): this {
    for (const [index, [opCode]] of requests.entries()) this.#opCodes[firstXid + index] = opCode;
    return super.pipeline(requests, firstXid);
  }

  override repeat(times: number, request: RawRequest): void {
    for (let index = 0; index < times; index++) this.#opCodes[this.nextXid + index] = request[0];
    super.repeat(times, request);
  }

  /** The number of nodes below the root. No other request may be outstanding. */
  async countNodes(): Promise<number> {
    let count: number | undefined;
    this.#nextReplyWaiter = ({ err, body }) => {
      if (err === 0) count = body.readInt32BE();
    };
    await this.call([plain(OpCode.getAllChildrenNumber, "/")]);

    if (count === undefined) throw new Error("The server did not count its nodes.");
    return count;
  }
}
