/**
 * Logins by SASL between servers, before any other message, `quorum.auth.*` (SaslQuorumAuthServer,
 * SaslQuorumAuthLearner). Only on the election port, the connecting server introduces itself first. The server object
 * is notified of a connection after the login.
 */
import type { Server, Socket } from "node:net";
import type { Cryptography } from "../../common/io/cryptography.ts";
import type { Reporter } from "../../common/io/environment.ts";
import { answerChallenge, QUORUM_LOGIN } from "../../common/protocol/digest-md5.ts";
import {
  type QuorumAuthPacket,
  QuorumAuthStatus,
  readQuorumAuthPacket,
  writeQuorumAuthPacket,
} from "../../common/protocol/quorum/quorum-auth-packet.ts";
import type { AuthExchange } from "../../server/auth/auth-exchange.ts";
import { DigestMd5Login } from "../../server/auth/digest-md5-login.ts";
import type { QuorumAuth } from "../../server/config/security/sasl-logins.ts";
import type { Take } from "./shared-receive-buffer.ts";
import { type Accepted, closeOnError, type Transport } from "./transport.ts";

const NOTHING = Buffer.alloc(0);
const TIMEOUT_MS = 5000;
/** Version, sid and length, followed by the addresses. */
const INTRODUCTION_BYTES = 20;
const MOST_INTRODUCTION_BYTES = 4096;

export interface QuorumAuthOptions {
  readonly auth: QuorumAuth;
  readonly port: "election" | "quorum";
  readonly cryptography: Cryptography;
  readonly report: Reporter;
}

/** A connection with a login in progress passes its bytes to this function. */
interface LoggingIn extends Socket {
  login?: ((chunk: Buffer) => void) | undefined;
}

export function withLogins(inner: Transport, options: QuorumAuthOptions): Transport {
  const taking =
    (take: Take): Take =>
    (socket, chunk) => {
      // TLS may still deliver records that arrived together with a refused login.
      if (socket.destroyed) return;
      const { login } = socket as LoggingIn;
      if (login === undefined) take(socket, chunk);
      else login(Buffer.from(chunk));
    };
  return {
    server(accepted: Accepted, take: Take): Server {
      return inner.server((socket, tls) => {
        judge(socket, options, (first) => {
          accepted(socket, tls);
          if (first.length > 0) take(socket, first);
        });
      }, taking(take));
    },
    connect(host, port, ready, take) {
      if (options.auth.login === null) return inner.connect(host, port, ready, take);
      const socket = inner.connect(host, port, () => logIn(socket, options, ready, take), taking(take));
      return socket;
    },
  };
}

/** The accepting side. `done` receives the bytes before and after the login. */
function judge(socket: Socket, options: QuorumAuthOptions, done: (first: Buffer) => void): void {
  const { auth, cryptography, port, report } = options;
  const exchange: AuthExchange = new DigestMd5Login(QUORUM_LOGIN, auth.users, () => [], cryptography);
  let received = NOTHING;
  let introduction: Buffer | null = port === "election" ? null : NOTHING;
  const refuse = (reason: string): void => {
    end();
    const remote = { host: socket.remoteAddress, port: socket.remotePort };
    report({ level: "warn", message: `A server's login on the ${port} port is refused: ${reason}`, data: { remote } });
    socket.destroy();
  };
  const pass = (): void => {
    end();
    done(Buffer.concat([introduction ?? NOTHING, received]));
  };
  /** Called when the other server sends nothing more, and therefore does not log in. */
  const silent = (): void => (auth.required ? refuse("it did not log in (quorum.auth.serverRequireSasl)") : pass());
  const timer = setTimeout(silent, TIMEOUT_MS);
  const end = (): void => {
    clearTimeout(timer);
    socket.off("end", silent);
    (socket as LoggingIn).login = undefined;
  };
  socket
    .on("end", silent)
    .on("error", closeOnError)
    .once("close", () => clearTimeout(timer));
  (socket as LoggingIn).login = (chunk) => {
    received = Buffer.concat([received, chunk]);
    if (introduction === null) {
      const length = introductionLength(received);
      if (length > MOST_INTRODUCTION_BYTES) return refuse("it did not identify itself");
      if (received.length < length) return;
      introduction = received.subarray(0, length);
      received = received.subarray(length);
    }
    for (let packet = read(received); packet !== null && packet !== undefined; packet = read(received)) {
      if (packet === "other") return silent();
      received = received.subarray(packet.length);
      const step = exchange.step(packet.token);
      if (step.state === "refused") {
        socket.write(writeQuorumAuthPacket(QuorumAuthStatus.error, NOTHING));
        return refuse(step.reason);
      }
      const status = step.state === "done" ? QuorumAuthStatus.success : QuorumAuthStatus.inProgress;
      socket.write(writeQuorumAuthPacket(status, step.reply ?? Buffer.alloc(0)));
      if (step.state === "done") return pass();
    }
  };
}

/** null: incomplete. "other": not a login packet. */
function read(bytes: Buffer): QuorumAuthPacket | "other" | null {
  if (bytes.length === 0) return null;
  try {
    return readQuorumAuthPacket(bytes);
  } catch {
    return "other";
  }
}

function introductionLength(bytes: Buffer): number {
  return bytes.length < INTRODUCTION_BYTES ? INTRODUCTION_BYTES : INTRODUCTION_BYTES + bytes.readUInt32BE(16);
}

/**
 * The connecting side. The other server has to prove that it knows the password too. On the election port this server
 * introduces itself first; `ready` lets it do so.
 */
function logIn(socket: Socket, options: QuorumAuthOptions, ready: () => void, take: Take): void {
  const { auth, cryptography, port, report } = options;
  const credentials = auth.login as NonNullable<QuorumAuth["login"]>;
  const md5 = (bytes: Uint8Array) => cryptography.hash("md5", bytes);
  let received = NOTHING;
  /** The proof that the other server owes; null until its challenge was answered. */
  let confirmation: string | null = null;
  const fail = (reason: string): void => {
    const data = { server: `${socket.remoteAddress}:${socket.remotePort}`, user: credentials.username };
    report({ level: "error", message: `Another server ${reason} on its ${port} port`, data });
    socket.destroy();
  };
  // On the quorum port the time limit for connecting includes the login.
  const late = (): void => fail(`did not complete the login within ${TIMEOUT_MS} ms`);
  const timer = port === "election" ? setTimeout(late, TIMEOUT_MS) : undefined;
  socket.once("close", () => clearTimeout(timer));
  // Login tokens are sent directly, while all other writes are held back.
  const send = socket.write.bind(socket) as (bytes: Buffer) => boolean;
  const release = port === "election" ? holdWrites(socket, begin) : null;
  (socket as LoggingIn).login = (chunk) => {
    received = Buffer.concat([received, chunk]);
    const packet = read(received);
    if (packet === null) return;
    if (packet === "other" || packet.status === QuorumAuthStatus.error) return fail("refused this one's login");
    received = received.subarray(packet.length);
    if (confirmation === null && packet.status === QuorumAuthStatus.inProgress) {
      const cnonce = cryptography.randomBytes(30).toString("base64");
      const answer = answerChallenge(packet.token, credentials, QUORUM_LOGIN, cnonce, md5);
      if (answer === null) return fail("sent no DIGEST-MD5 challenge");
      confirmation = answer.confirmation;
      send(writeQuorumAuthPacket(QuorumAuthStatus.inProgress, answer.token));
      return;
    }
    if (packet.status !== QuorumAuthStatus.success || packet.token.toString() !== confirmation)
      return fail("did not prove that it knows the password");
    clearTimeout(timer);
    (socket as LoggingIn).login = undefined;
    release?.();
    if (port !== "election") ready();
    if (received.length > 0) take(socket, received);
  };
  if (port === "election") ready();
  else begin();
  function begin(): void {
    send(writeQuorumAuthPacket(QuorumAuthStatus.inProgress, NOTHING));
  }
}

/**
 * Lets the first write through and calls `passed`. Later writes, and the end of the connection, wait until the returned
 * function is called.
 */
function holdWrites(socket: Socket, passed: () => void): () => void {
  const { write, end } = socket;
  const held: Buffer[] = [];
  let ended = false;
  const restore = (): void => {
    socket.write = write;
    socket.end = end;
  };
  const hold = (): void => {
    socket.write = ((bytes: Buffer) => {
      // Copied, because the caller may reuse its memory.
      held.push(Buffer.from(bytes));
      return true;
    }) as Socket["write"];
    socket.end = (() => {
      ended = true;
      return socket;
    }) as Socket["end"];
  };
  socket.write = ((bytes: Buffer) => {
    restore();
    const result = socket.write(bytes);
    passed();
    hold();
    return result;
  }) as Socket["write"];
  return () => {
    restore();
    for (const bytes of held) socket.write(bytes);
    if (ended) socket.end();
  };
}
