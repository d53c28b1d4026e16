import type { LookupAddress } from "node:dns";
import { expect, test } from "vitest";
import { LOOKUP_FAILURES, systemError } from "../../../harness/fixtures/system-errors.ts";
import { cachingLookup } from "./name-cache.ts";

function nameService() {
  const questions: ((error: Error | null, addresses: LookupAddress[]) => void)[] = [];
  const lookup = cachingLookup((_, done) => questions.push(done));
  const ask = () =>
    new Promise((resolve) =>
      lookup("zk1", {}, (error, address) => resolve(error?.code ?? address)),
    );
  const answer = (address: string) => questions.shift()!(null, [{ address, family: 4 }]);
  return { questions, ask, answer };
}

test("a name that has moved leads to its new address", async () => {
  const { ask, answer } = nameService();
  for (const address of ["10.0.0.1", "10.0.0.2"]) {
    const asked = ask();
    answer(address);
    expect(await asked).toBe(address);
  }
});

test("while the name service fails or hangs, the last address is used, and it is asked once at a time", async () => {
  const { questions, ask, answer } = nameService();

  const first = ask();
  questions.shift()!(systemError("EAI_AGAIN", "getaddrinfo"), []);
  expect(await first).toBe("EAI_AGAIN");

  void ask();
  answer("10.0.0.1");

  const failing = ask();
  questions.shift()!(systemError("EAI_AGAIN", "getaddrinfo"), []);
  expect(await Promise.all([failing, ask(), ask()])).toEqual(["10.0.0.1", "10.0.0.1", "10.0.0.1"]);
  expect(questions).toHaveLength(1);

  // The late answer serves the next connection.
  answer("10.0.0.2");
  expect(await ask()).toBe("10.0.0.2");
});

test.for(LOOKUP_FAILURES)("after %s, a name is looked up again", async (code) => {
  const { questions, ask, answer } = nameService();

  // In the second round, an address is known when the lookup fails.
  for (const address of ["10.0.0.1", "10.0.0.2"]) {
    void ask();
    questions.shift()!(systemError(code, "getaddrinfo"), []);

    const asked = ask();
    expect(questions).toHaveLength(1);
    answer(address);
    expect(await asked).toBe(address);
  }
});

test("ENOTFOUND, which may hide a failure of DNS, leaves the last address in use", async () => {
  const { questions, ask, answer } = nameService();
  void ask();
  answer("10.0.0.1");
  const gone = ask();
  questions.shift()!(systemError("ENOTFOUND", "getaddrinfo"), []);
  expect(await gone).toBe("10.0.0.1");
});

test("the IPv4 address of a name is tried first, as by Java", () => {
  const ipv6 = { address: "::1", family: 6 };
  const ipv4 = { address: "127.0.0.1", family: 4 };
  let found: unknown;
  cachingLookup((_, done) => done(null, [ipv6, ipv4]))("zk1", { all: true }, (_, addresses) => {
    found = addresses;
  });
  expect(found).toEqual([ipv4, ipv6]);
});
