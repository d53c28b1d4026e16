/**
 * A listening port. For a host name, Node would listen only at the address that the resolver names
 * first, which is often the IPv6 address, while Java connects only to the IPv4 address. So a name
 * with both kinds gets a listening socket for each.
 */
import { type AddressInfo, isIP, type Server } from "node:net";
import { type BudgetedPort, descriptorBudget } from "./descriptor-budget.ts";

export interface ListenerOptions {
  /** A name or an address; null for all addresses of this machine. */
  readonly host: string | null;
  readonly port: number;
  readonly backlog?: number | undefined;
  /** Addresses that `host` is known to have. With them, the name is not looked up. */
  readonly addresses?: readonly string[] | undefined;
  /** Creates a server that does not listen yet. It is called once for each address. */
  readonly createServer: () => Server;
  /** Called if the port is open, but not at this other address of the name. */
  readonly skipped: (address: string, error: NodeJS.ErrnoException) => void;
  /** Each connection counts in the budget of descriptors, as one of this port. */
  readonly budget: BudgetedPort;
}

/** The address belongs to another machine, or this machine has no IPv6. */
const NOT_OURS = ["EADDRNOTAVAIL", "EAFNOSUPPORT"];

export class Listener {
  /** The addresses of the host, once they are known; the IPv4 address comes first. */
  addresses: readonly string[] = [];

  readonly #options: ListenerOptions;
  readonly #servers: Server[] = [];
  #isClosed = false;

  constructor(options: ListenerOptions) {
    this.#options = options;
  }

  /**
   * Opens the port. The first address that belongs to this machine decides the outcome. If `close`
   * is called meanwhile, the promise may never settle.
   * @returns the number of the port
   * @throws the error of the lookup or of listening, such as ENOTFOUND or EADDRINUSE
   */
  async open(): Promise<number> {
    const { host, port, addresses, skipped } = this.#options;
    if (host === null || isIP(host) !== 0) return this.#listen(host, port);

    this.addresses = addresses ?? (await firstAddressOfEachFamily(host));

    let openPort: number | null = null;
    const failures = new Map<string, NodeJS.ErrnoException>();
    for (const address of this.addresses) {
      try {
        openPort = await this.#listen(address, openPort ?? port);
      } catch (error) {
        if (openPort === null && !isNotOurs(error as Error)) throw error;
        failures.set(address, error as Error);
      }
    }

    const [firstFailure] = failures.values();
    if (openPort === null) throw firstFailure;

    // Many machines without IPv6 have `::1 localhost` in /etc/hosts, which needs no warning.
    for (const [address, error] of failures) {
      if (isIP(address) === 4 || !isNotOurs(error)) skipped(address, error);
    }
    return openPort;
  }

  /** Closes the port at all its addresses. Its connections stay open. */
  close(): void {
    this.#isClosed = true;
    for (const server of this.#servers.splice(0)) server.close();
  }

  #listen(host: string | null, port: number): Promise<number> {
    const { backlog, createServer, budget } = this.#options;

    // Only that connection is lost. The port stays open.
    const acceptFailed = (error: Error): void => {
      const message = `The ${budget.name} port could not accept a connection: ${error.message}`;
      budget.logger({ level: "warn", message });
    };

    return new Promise((resolve, reject) => {
      if (this.#isClosed) return;

      const server = createServer();
      this.#servers.push(server);
      server.prependListener("connection", (socket) => descriptorBudget.accepted(socket, budget));
      server.on("error", reject).once("listening", () => {
        if (this.#isClosed) {
          server.close();
          return;
        }

        server.off("error", reject).on("error", acceptFailed);
        resolve((server.address() as AddressInfo).port);
      });

      server.listen({
        port,
        ...(host === null ? {} : { host }),
        ...(backlog === undefined ? {} : { backlog }),
      });
    });
  }
}

function isNotOurs({ code = "" }: NodeJS.ErrnoException): boolean {
  return NOT_OURS.includes(code);
}

function firstAddressOfEachFamily(host: string): Promise<string[]> {
  const dns = process.getBuiltinModule("node:dns");

  return new Promise((resolve, reject) =>
    dns.lookup(host, { all: true }, (error, found) => {
      if (error) {
        reject(error);
        return;
      }

      const firstOf = (family: number) => found.find((entry) => entry.family === family)?.address;
      resolve([firstOf(4), firstOf(6)].filter((address) => address !== undefined));
    }),
  );
}
