import { parseConfig, type ServerConfig, withMyId } from "../../../../src/server/config/config.ts";

const parsed = new Map<string, ServerConfig>();

/** A server's configuration from the lines of its zoo.cfg, parsed once: thousands of rigs have the same. */
export function parsedConfig(id: number, lines: readonly string[]): ServerConfig {
  const text = lines.join("\n");
  const key = `${id}\n${text}`;
  const config = parsed.get(key) ?? withMyId(parseConfig(text, "zoo.cfg"), String(id)).config;
  parsed.set(key, config);
  return config;
}
