/**
 * The workload "permissions": clients send requests that an ACL or a hard quota may refuse, right
 * behind the writes that change the ACL or fill the quota. The clients only record what they see;
 * the checker judges the history later.
 */
import { Perms } from "../../src/common/protocol/opcodes.ts";
import { attempt, prepare, type Workload } from "./workload-context.ts";

const GUARDED = "/guarded";
const LIMITED = "/limited";
const QUOTA = `/zookeeper/quota${LIMITED}`;
const ACTORS = 3;
const PER_SECOND = 8;

export const permissions: Workload = {
  name: "permissions",
  about: "clients change ACLs while they read and write the same nodes, and fill a hard quota",
  perSecond: 3 * ACTORS * PER_SECOND,
  settings: { enforceQuota: "true" },
  lacks: (kind) => (kind === "given" ? "it would write a quota below /zookeeper" : null),
  setUp: (_, client) =>
    prepare(client, [
      ...[GUARDED, `${GUARDED}/0`, `${GUARDED}/1`, LIMITED, QUOTA].map((path) => [path] as const),
      [`${QUOTA}/zookeeper_limits`, "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=3"],
      [`${QUOTA}/zookeeper_stats`, "count=0,bytes=0"],
    ]),
  async run(context) {
    let values = 0;
    await context.crowd(ACTORS, (index) =>
      context.actor(`permissions ${index}`, (client, random) =>
        context.paced(PER_SECOND, random, client, async () => {
          const { zk } = client;
          const path = `${GUARDED}/${random.below(2)}`;
          const actions: (() => Promise<unknown>)[] = [
            () =>
              zk.setAcl(path, [
                { perms: Perms.ADMIN | random.below(4), scheme: "world", id: "anyone" },
              ]),
            () => zk.getAcl(path),
            () => zk.setData(path, String(values++)),
            () => zk.getData(path),
            () => zk.create(`${LIMITED}/${random.below(5)}`, String(values++)),
            () => zk.delete(`${LIMITED}/${random.below(5)}`),
          ];

          // Three requests go out together, so that each meets the uncommitted ones before it.
          await Promise.all([1, 2, 3].map(() => attempt(random.pick(actions))));
        }),
      ),
    );
  },
};
