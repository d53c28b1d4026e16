/** What a server assumes of clocks and randomness (docs/host-contract.md). */
import { expect, onTestFinished, test, vi } from "vitest";
import { sleep } from "../../harness/processes/until.ts";
import { cryptography, environment } from "./environment.ts";

/** The kernel's monotonic clock. */
const kernelMs = () => Number(process.hrtime.bigint()) / 1e6;

test("the monotonic clock runs at the rate of the kernel's, also if the wall clock is set back", async () => {
  const beforeStartMs = kernelMs();
  const startMs = environment.monotonicMs();
  const afterStartMs = kernelMs();

  vi.setSystemTime(0);
  onTestFinished(() => void vi.useRealTimers());
  await sleep(50);

  const beforeEndMs = kernelMs();
  const elapsedMs = environment.monotonicMs() - startMs;
  expect(elapsedMs).toBeLessThan(kernelMs() - beforeStartMs + 0.01);
  expect(elapsedMs).toBeGreaterThan(beforeEndMs - afterStartMs - 0.01);
});

test("the monotonic clock does not count from 1970, as one that can be set would", () => {
  expect(environment.monotonicMs()).toBeLessThan(Date.now() / 2);
});

test("the wall clock shows whole milliseconds since 1970", () => {
  const beforeMs = Date.now();
  const wallMs = environment.wallMs();

  expect(Number.isInteger(wallMs)).toBe(true);
  expect(wallMs).toBeGreaterThanOrEqual(beforeMs);
  expect(wallMs).toBeLessThanOrEqual(Date.now());
});

test("random numbers are spread over [0, 1)", () => {
  const tenths = Array.from({ length: 1000 }, () => Math.floor(10 * environment.random()));

  expect([...new Set(tenths)].sort()).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
});

test("random bytes do not repeat, and do not come from the predictable Math.random", () => {
  const random = vi.spyOn(Math, "random").mockReturnValue(0.5);
  onTestFinished(() => random.mockRestore());
  const nonces = Array.from({ length: 100 }, () => cryptography.randomBytes(16).toString("hex"));

  expect(nonces[0]).toHaveLength(32);
  expect(new Set(nonces).size).toBe(100);
});

test("hashes and MACs give the values of RFC 1321 and RFC 2202", () => {
  const hash = cryptography.hash("md5", Buffer.from("abc"));
  const mac = cryptography.hmac(
    "sha1",
    Buffer.from("Jefe"),
    Buffer.from("what do ya want for nothing?"),
  );

  expect(hash.toString("hex")).toBe("900150983cd24fb0d6963f7d28e17f72");
  expect(mac.toString("hex")).toBe("effcdf6ae5eb2fa2d27416d5f184df9c259a7c79");
});
