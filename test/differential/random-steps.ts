/**
 * Generates the random scripts (with fast-check) that a differential test runs against both
 * Zoetrope and Apache ZooKeeper. A few clients write, read, watch, connect and disconnect on a few
 * paths, so that they interact. The scripts avoid all intended differences from Apache
 * (docs/differences/README.md).
 */
import * as fc from "fast-check";
import { arbitraryOf } from "../../harness/wire/arbitrary-records.ts";
import type { RawRequest } from "../../harness/wire/raw-requests.ts";
import * as op from "../../harness/wire/raw-requests.ts";
import type { Acl } from "../../spec/vocabulary.ts";
import {
  AddWatchMode,
  CreateFlags,
  OpCode,
  WatcherType,
} from "../../src/common/protocol/opcodes.ts";
import {
  CreateRequest,
  DeleteRequest,
  GetChildrenRequest,
  GetDataRequest,
  SetACLRequest,
  SetDataRequest,
} from "../../src/common/protocol/records.ts";

export const CLIENTS = 3;

/**
 * One step of a script. A request is a function that creates it, given the root path of the script.
 * Everything else is plain data, so that failures are readable.
 */
export type Step =
  | {
      readonly kind: "ask";
      readonly client: number;
      readonly what: string;
      readonly request: (root: string) => RawRequest;
    }
  /**
   * 3.8.0 requires no permission for this, and is asked only about readable nodes (ZOOKEEPER-2590).
   */
  | {
      readonly kind: "exists";
      readonly client: number;
      readonly path: string;
      readonly watch: boolean;
    }
  /**
   * The client drops its connection and comes back to its session, with the watches that it
   * remembers.
   */
  | { readonly kind: "reconnect"; readonly client: number; readonly watched: readonly string[] }
  /** The client closes its session and opens another. */
  | { readonly kind: "close"; readonly client: number };

/** Paths below the script's root. */
const NAMES = ["", "/a", "/b", "/a/a", "/a/b", "/b/a", "/é", "/a/a/a"];

/** Paths that are invalid, lack a parent, or collide with the names of sequential nodes. */
const ODD_PATHS = [
  "/a/",
  "//a",
  "/a/.",
  "/b/..",
  "/a/\u0001",
  "/missing/x",
  "/a/s0000000000",
  "/s0000000001",
  "/a/s0000000001",
];

const path = fc.oneof(
  { weight: 10, arbitrary: fc.constantFrom(...NAMES) },
  { weight: 2, arbitrary: fc.constantFrom(...ODD_PATHS) },
);
const sequence = fc.constantFrom("/s", "/a/s", "/a/", "/b/s");
const data = fc.constantFrom<(string | null)[]>(null, "", "x", "yes", "z".repeat(700));
const version = fc.constantFrom(-1, -1, -1, -1, 0, 0, 1, 2, 7, -2);
const ACLS: readonly (readonly Acl[])[] = [
  op.OPEN,
  op.OPEN,
  op.OPEN,
  [{ perms: 1, scheme: "world", id: "anyone" }],
  [{ perms: 23, scheme: "world", id: "anyone" }],
  [{ perms: 31, scheme: "auth", id: "" }],
  [
    { perms: 31, scheme: "digest", id: "ann:oiasY2AZbB4vd7nFSUzKnFbCvDM=" },
    { perms: 1, scheme: "world", id: "anyone" },
  ],
  [{ perms: 31, scheme: "ip", id: "127.0.0.1" }],
  [{ perms: 31, scheme: "ip", id: "10.0.0.0/8" }],
  [{ perms: 31, scheme: "ip", id: "nonsense" }],
  [{ perms: 31, scheme: "digest", id: "no colon" }],
  [{ perms: 31, scheme: "martian", id: "x" }],
  [],
  [
    { perms: 31, scheme: "world", id: "anyone" },
    { perms: 31, scheme: "world", id: "anyone" },
  ],
];
const acl = fc.constantFrom(...ACLS);
const flags = fc.constantFrom(
  CreateFlags.persistent,
  CreateFlags.persistent,
  CreateFlags.ephemeral,
  CreateFlags.persistentSequential,
  CreateFlags.ephemeralSequential,
);
const createType = fc.constantFrom(OpCode.create, OpCode.create2);
const isSequential = (mode: number): boolean =>
  mode === CreateFlags.persistentSequential || mode === CreateFlags.ephemeralSequential;

/** A request, with a description for the report of a failure. */
type DescribedRequest = { readonly what: string; readonly request: (root: string) => RawRequest };
const described = (what: string, request: (root: string) => RawRequest): DescribedRequest => ({
  what,
  request,
});

const create = (types: fc.Arbitrary<number>): fc.Arbitrary<DescribedRequest> =>
  fc
    .record({ mode: flags, plain: path, seq: sequence, content: data, access: acl, type: types })
    .map(({ mode, plain, seq, content, access, type }) => {
      const below = isSequential(mode) ? seq : plain;
      return described(
        `create ${below} mode ${mode} type ${type} ${JSON.stringify(access)}`,
        (root) => op.create(`${root}${below}`, { data: content, acl: access, flags: mode, type }),
      );
    });
const remove = fc
  .record({ below: path, at: version })
  .map(({ below, at }) =>
    described(`delete ${below} ${at}`, (root) => op.remove(`${root}${below}`, at)),
  );
const setData = fc
  .record({ below: path, content: data, at: version })
  .map(({ below, content, at }) =>
    described(`setData ${below} ${at}`, (root) => op.setData(`${root}${below}`, content, at)),
  );
const check = fc
  .record({ below: path, at: version })
  .map(({ below, at }) =>
    described(`check ${below} ${at}`, (root) => op.check(`${root}${below}`, at)),
  );
const setAcl = fc
  .record({ below: path, access: acl, at: version })
  .map(({ below, access, at }) =>
    described(`setACL ${below} ${at} ${JSON.stringify(access)}`, (root) =>
      op.setAcl(`${root}${below}`, access, at),
    ),
  );

const multi = (types: fc.Arbitrary<number>) =>
  fc
    .array(fc.oneof(create(types), remove, setData, check), { maxLength: 5 })
    .map((ops) =>
      described(`multi [${ops.map(({ what }) => what).join("; ")}]`, (root) =>
        op.multi(ops.map((part) => part.request(root))),
      ),
    );
const multiRead = fc
  .array(
    path.chain((below) =>
      fc.constantFrom(
        described(`getData ${below}`, (root: string) => op.getData(`${root}${below}`)),
        described(`getChildren ${below}`, (root: string) => op.getChildren(`${root}${below}`)),
      ),
    ),
    { maxLength: 4 },
  )
  .map((ops) =>
    described(`multiRead [${ops.map(({ what }) => what).join("; ")}]`, (root) =>
      op.multi(
        ops.map((part) => part.request(root)),
        OpCode.multiRead,
      ),
    ),
  );

const read = (watched: fc.Arbitrary<boolean>): fc.Arbitrary<DescribedRequest> =>
  fc.tuple(path, watched, fc.nat({ max: 6 })).map(([below, watch, kind]) => {
    const at = (root: string) => `${root}${below}`;
    switch (kind) {
      case 0:
        return described(`getAllChildrenNumber ${below}`, (root) =>
          op.plain(OpCode.getAllChildrenNumber, at(root)),
        );
      case 1:
        return described(`getData ${below} ${watch}`, (root) => op.getData(at(root), watch));
      case 2:
        return described(`getChildren ${below} ${watch}`, (root) =>
          op.getChildren(at(root), watch),
        );
      case 3:
        return described(`getChildren2 ${below} ${watch}`, (root) =>
          op.getChildren(at(root), watch, OpCode.getChildren2),
        );
      case 4:
        return described(`getACL ${below}`, (root) => op.getAcl(at(root)));
      case 5:
        return described(`getEphemerals ${below}`, (root) =>
          op.plain(OpCode.getEphemerals, at(root)),
        );
      default:
        return described(`sync ${below}`, (root) => op.sync(at(root)));
    }
  });

const persistentWatches = (
  modes: readonly AddWatchMode[],
  types: readonly WatcherType[],
): fc.Arbitrary<DescribedRequest> =>
  fc
    .tuple(path, fc.nat({ max: 3 }), fc.constantFrom(...modes), fc.constantFrom(...types))
    .map(([below, kind, mode, type]) => {
      if (kind < 2) {
        return described(`addWatch ${below} ${mode}`, (root) =>
          op.addWatch(`${root}${below}`, mode),
        );
      }

      // 3.8.0 finds the watches of other sessions too.
      if (kind === 2 && types.length > 1) {
        return described(`checkWatches ${below} ${type}`, (root) =>
          op.checkWatches(`${root}${below}`, type),
        );
      }

      return described(`removeWatches ${below} ${type}`, (root) =>
        op.removeWatches(`${root}${below}`, type),
      );
    });

const auth = fc
  .constantFrom("ann:secret", "bob:secret", "ann:other")
  .map((who) => described(`addauth ${who}`, () => op.auth("digest", who)));

/**
 * Whole records generated from their declarations: any version, permission bits and data; only the
 * path is one of the script's.
 */
const declared: fc.Arbitrary<DescribedRequest> = fc.oneof(
  fc
    .tuple(path, arbitraryOf(SetDataRequest))
    .map(([below, value]) =>
      described(`setData ${below} ${value.version}`, (root) => [
        OpCode.setData,
        (w) => SetDataRequest.write(w, { ...value, path: `${root}${below}` }),
      ]),
    ),
  fc
    .tuple(path, arbitraryOf(DeleteRequest))
    .map(([below, value]) =>
      described(`delete ${below} ${value.version}`, (root) => [
        OpCode.delete,
        (w) => DeleteRequest.write(w, { ...value, path: `${root}${below}` }),
      ]),
    ),
  fc
    .tuple(path, arbitraryOf(SetACLRequest))
    .map(([below, value]) =>
      described(`setACL ${below} ${JSON.stringify(value.acl)}`, (root) => [
        OpCode.setACL,
        (w) => SetACLRequest.write(w, { ...value, path: `${root}${below}` }),
      ]),
    ),
  fc
    .tuple(path, arbitraryOf(CreateRequest), flags)
    .map(([below, value, mode]) =>
      described(`create ${below} mode ${mode} ${JSON.stringify(value.acl)}`, (root) => [
        OpCode.create2,
        (w) => CreateRequest.write(w, { ...value, path: `${root}${below}`, flags: mode }),
      ]),
    ),
  fc
    .tuple(path, arbitraryOf(GetDataRequest))
    .map(([below]) =>
      described(`getData ${below}`, (root) => [
        OpCode.getData,
        (w) => GetDataRequest.write(w, { path: `${root}${below}`, watch: false }),
      ]),
    ),
  arbitraryOf(GetChildrenRequest).map((value) =>
    described(`getChildren ${JSON.stringify(value.path)}`, () => [
      OpCode.getChildren2,
      (w) => GetChildrenRequest.write(w, { ...value, watch: false }),
    ]),
  ),
);

const client = fc.nat({ max: CLIENTS - 1 });
const asked = (request: fc.Arbitrary<DescribedRequest>): fc.Arbitrary<Step> =>
  fc.tuple(client, request).map(([who, { what, request: make }]) => ({
    kind: "ask" as const,
    client: who,
    what,
    request: make,
    toString: () => `${who}: ${what}`,
  }));

/**
 * One random step of a script. `modes` are the kinds of persistent watches that it may set. In
 * Apache 3.8 (`isOld`), a watch replaces one of another kind, so a script has only one kind.
 */
function steps(modes: readonly AddWatchMode[], isOld: boolean): fc.Arbitrary<Step> {
  const persistent = isOld && modes.length > 0;
  const types = isOld ? [WatcherType.any] : Object.values(WatcherType);

  return fc.oneof(
    { weight: 14, arbitrary: asked(create(createType)) },
    { weight: 6, arbitrary: asked(remove) },
    { weight: 6, arbitrary: asked(setData) },
    { weight: 3, arbitrary: asked(setAcl) },
    // 3.8.0 answers create2 in a multi like create.
    { weight: 5, arbitrary: asked(multi(isOld ? fc.constant(OpCode.create) : createType)) },
    { weight: 11, arbitrary: asked(read(persistent ? fc.constant(false) : fc.boolean())) },
    {
      weight: 2,
      arbitrary: fc.record({
        kind: fc.constant("exists" as const),
        client,
        path,
        watch: persistent ? fc.constant(false) : fc.boolean(),
      }),
    },
    { weight: 2, arbitrary: asked(multiRead) },
    ...(modes.length > 0 ? [{ weight: 8, arbitrary: asked(persistentWatches(modes, types)) }] : []),
    { weight: 1, arbitrary: asked(auth) },
    { weight: 3, arbitrary: asked(declared) },
    {
      weight: 1,
      arbitrary: fc.record({
        kind: fc.constant("reconnect" as const),
        client,
        watched: fc.array(fc.constantFrom(...NAMES), { maxLength: persistent ? 0 : 3 }),
      }),
    },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant("close" as const), client }) },
  );
}

export function scripts(length: number, isOld: boolean): fc.Arbitrary<readonly Step[]> {
  const script = (...modes: AddWatchMode[]) =>
    fc.array(steps(modes, isOld), { minLength: length / 2, maxLength: length, size: "max" });
  if (!isOld) return script(...Object.values(AddWatchMode));
  return fc.oneof(
    { weight: 4, arbitrary: script() },
    { weight: 1, arbitrary: script(AddWatchMode.persistent) },
    { weight: 1, arbitrary: script(AddWatchMode.persistentRecursive) },
  );
}
