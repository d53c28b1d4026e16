import { expect, test, vi } from "vitest";
import { Perms } from "../../../common/protocol/opcodes.ts";
import { AclCache } from "./acl-cache.ts";
import { grantedPerms } from "./acl-index.ts";

test.each([
  { scheme: "digest", idOf: (i: number) => `user${i}:hash` },
  { scheme: "ip", idOf: (i: number) => `10.0.0.${i}` },
])("the first check of a long stored ACL reads no other entry: $scheme", ({ scheme, idOf }) => {
  const entries = Array.from({ length: 100 }, (_, i) => ({
    perms: Perms.READ,
    scheme,
    id: idOf(i),
  }));
  const cache = new AclCache();
  const stored = cache.list(cache.use(entries));

  // An index that was built only now would have to read every entry.
  const readOtherId = vi.fn(() => idOf(50));
  Object.defineProperty(stored[50], "id", { get: readOtherId });

  expect(grantedPerms(stored, [{ scheme, id: idOf(7) }])).toBe(Perms.READ);
  expect(readOtherId).not.toHaveBeenCalled();
});
