/**
 * Translates the environment variables of the official image `zookeeper` on Docker Hub (ZOO_…) into
 * a server's settings, so that Zoetrope's image can replace it. The defaults are those of that
 * image.
 */
import { resolve } from "node:path";
import { splitAtBlanks } from "../../common/blanks.ts";
import { type Image, refusal } from "./image.ts";

/** In this image the paths depend on variables too, so it is a function of the environment. */
export const official = (environment: NodeJS.ProcessEnv): Image => ({
  name: "official",
  configFile: resolve(configDirectory(environment), environment["ZOOCFG"] || "zoo.cfg"),
  overwrites: false,
  dataDir: environment["ZOO_DATA_DIR"] || "/data",
  user: { uid: 1000, gid: 1000 },

  setUp(variables) {
    const get = (name: string) => variables.get(`ZOO_${name}`);

    // These variables contain lines of zoo.cfg, separated by blanks.
    const linesOf = (name: string) =>
      splitAtBlanks(get(name) ?? "").map((line) => {
        const [, key, value] = /^([^=]+)=(.*)$/s.exec(line) ?? [];
        if (key === undefined) {
          throw refusal(`ZOO_${name} must consist of words like key=value, separated by spaces.`);
        }
        return [key, value] as const;
      });

    const servers = linesOf("SERVERS");
    const extra = linesOf("CFG_EXTRA");
    if (servers.length > 0 && !servers.some(([key]) => key.startsWith("server."))) {
      throw refusal("ZOO_SERVERS must have words like server.1=zoo1:2888:3888;2181.");
    }

    const myid = get("MY_ID") ?? "1";
    const port = get("PORT");

    // Settings that were written for ZooKeeper 3.4 name no client port, because its image added
    // one.
    const hasClientPort = [...servers, ...extra].some(
      ([key, value]) =>
        /^(secureC|c)lientPort$/.test(key) || (key.startsWith("server.") && value?.includes(";")),
    );
    const needsClientPort = servers.length > 0 && !hasClientPort;

    // These were used for the paths above. Reading them here marks them as understood.
    for (const name of ["CONF_DIR", "DATA_DIR"]) get(name);

    return {
      myid,
      settings: [
        ["dataDir", this.dataDir],
        ["dataLogDir", get("DATA_LOG_DIR") ?? "/datalog"],
        ["tickTime", get("TICK_TIME") ?? "2000"],
        ["initLimit", get("INIT_LIMIT") ?? "5"],
        ["syncLimit", get("SYNC_LIMIT") ?? "2"],
        ["autopurge.snapRetainCount", get("AUTOPURGE_SNAPRETAINCOUNT")],
        ["autopurge.purgeInterval", get("AUTOPURGE_PURGEINTERVAL")],
        ["maxClientCnxns", get("MAX_CLIENT_CNXNS")],
        ["standaloneEnabled", get("STANDALONE_ENABLED")],
        ["admin.enableServer", get("ADMINSERVER_ENABLED") ?? "true"],
        ["4lw.commands.whitelist", get("4LW_COMMANDS_WHITELIST")],
        ...(servers.length > 0
          ? servers
          : [["server.1", `localhost:2888:3888;${port ?? 2181}`] as const]),
        ["clientPort", needsClientPort ? (port ?? "2181") : undefined],
        ...extra,
      ],
      demands: {
        ZOO_SERVERS: servers.filter(([key]) => key.startsWith("server.")).length > 1 && "ensemble",
      },
    };
  },
});

/** The image sets both variables to /conf, so the one that the user has changed counts. */
function configDirectory(environment: NodeJS.ProcessEnv): string {
  const directories = [environment["ZOOCFGDIR"], environment["ZOO_CONF_DIR"]];
  return directories.find((directory) => directory && directory !== "/conf") ?? "/conf";
}
