/**
 * Asks a follower whether it accepts observers: introduces this server on the follower's `observerMasterPort`, and ends
 * the connection after the answer. A connection alone would prove nothing, because another program may use the port.
 */
import type { Epoch, ServerId } from "../../../../spec/vocabulary.ts";
import type { Effects } from "../../../common/io/inputs-and-effects.ts";
import type { ServerConfig } from "../../config/config.ts";
import { LeaderConnection } from "../leader-connection.ts";
import { PacketLink } from "../packet-link.ts";

export interface MasterInquiryOptions {
  readonly config: Pick<ServerConfig, "serverId">;
  /** Opens a connection to a follower's `observerMasterPort`; null if its address is unknown. */
  connect(follower: ServerId): number | null;
  /** What an observer tells about itself. */
  introduction(): { readonly acceptedEpoch: Epoch; readonly configVersion: number };
  effects(): Effects;
  nowMs(): number;
  /** `outcome`: true if it accepts observers; null if there was no connection; otherwise its wrong answer. */
  ended(outcome: true | string | null): void;
}

/** A follower answers at once, unless its machine is overloaded; another program may be silent. */
export const ANSWER_WITHIN_MS = 5000;
/** The part of a wrong answer that is reported. */
const MOST_REPORTED_BYTES = 60;

export const SILENCE = `nothing for ${ANSWER_WITHIN_MS} ms`;

export class MasterInquiry {
  /** null if the follower's address is unknown. */
  readonly socket: number | null;
  readonly #options: MasterInquiryOptions;
  readonly #sinceMs: number;
  /** Exists as soon as the follower's port has accepted the connection. */
  #connection: LeaderConnection | null = null;
  #received = "";

  constructor(follower: ServerId, options: MasterInquiryOptions) {
    this.#options = options;
    this.#sinceMs = options.nowMs();
    this.socket = options.connect(follower);
  }

  connected(): void {
    if (this.socket === null) return;
    const { config, introduction, effects, nowMs } = this.#options;
    const link = new PacketLink(this.socket, nowMs());
    this.#connection = new LeaderConnection(link, {
      self: config.serverId,
      event: ({ type }) => this.#end(type === "LEADERINFO" ? true : this.#wrongAnswer()),
      leadersConfiguration: () => {},
      hot: () => this.#end(this.#wrongAnswer()),
      nowMs,
    });
    const { acceptedEpoch, configVersion } = introduction();
    this.#connection.introduce("OBSERVERINFO", acceptedEpoch, configVersion);
    link.flush(effects());
  }

  /** `chunk` is valid only during this call. */
  data(chunk: Buffer): void {
    this.#received += chunk.toString("latin1", 0, MOST_REPORTED_BYTES - this.#received.length);
    this.#connection?.data(chunk);
  }

  closed(): void {
    this.#end(this.#connection === null ? null : this.#wrongAnswer("it closed the connection"));
  }

  /** Called every half tick. */
  tick(): void {
    if (this.#options.nowMs() - this.#sinceMs > ANSWER_WITHIN_MS)
      this.#end(this.#connection === null ? null : this.#wrongAnswer(SILENCE));
  }

  #wrongAnswer(silence = ""): string {
    return this.#received === "" ? silence : this.#received;
  }

  #end(outcome: true | string | null): void {
    if (this.socket !== null) this.#options.effects().push({ type: "socket.destroy", socket: this.socket });
    this.#connection?.detach();
    this.#connection = null;
    this.#options.ended(outcome);
  }
}
