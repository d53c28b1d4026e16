/**
 * A TCP proxy between one client and one server, with which a test breaks or stalls their
 * connection.
 */
import { Link } from "../../harness/processes/network/link.ts";
import { freePorts } from "../../harness/processes/ports.ts";
import { Random } from "../../src/testing/random.ts";

/**
 * Starts a proxy, to whose `address` the client connects. Each fault returns the function that ends
 * it.
 * @param server `127.0.0.1:port`
 */
export async function openProxy(server: string) {
  const [listenPort] = await freePorts(1);
  const targetPort = Number(server.split(":")[1]);
  const link = new Link({
    from: 0,
    to: 1,
    kind: "client",
    listenPort: listenPort!,
    targetPort,
    random: new Random(1),
  });
  await link.listen();

  return {
    link,
    address: link.address,

    /** Resets the open connections, and refuses new ones. */
    cut(): () => void {
      const heal = link.forth.disturb({ refuse: true });
      link.reset();
      return heal;
    },

    /** Holds back all bytes in both directions, but leaves the connections open. */
    mute(): () => void {
      const heals = [link.forth, link.back].map((wire) => wire.disturb({ hold: true }));
      return () => {
        for (const heal of heals) heal();
      };
    },

    [Symbol.asyncDispose]: () => link.close(),
  };
}
