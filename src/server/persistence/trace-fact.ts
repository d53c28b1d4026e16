import type { Effects } from "../../common/io/inputs-and-effects.ts";
import type { Tracer } from "../../common/telemetry/tracer.ts";
import type { RareFact } from "./storage-facts.ts";

/** Writes a fact that the disk has confirmed to the trace. */
export function traceFact(tracer: Tracer, fact: RareFact): void {
  switch (fact.type) {
    case "RECOVERED":
      return tracer.persisted(fact.type, fact.lastZxid, fact.currentEpoch, fact.acceptedEpoch);
    case "EPOCH_WRITTEN":
      return tracer.persisted(fact.type, fact.kind, fact.epoch);
    case "SNAPSHOT_TAKEN":
      return tracer.persisted(fact.type, fact.zxid);
    case "STORAGE_FAILED":
      return tracer.persisted(fact.type, fact.code);
  }
}

/** Writes the disk writes and renames among a turn's effects to the trace; later facts depend on them. */
export function traceWrites(tracer: Tracer, effects: Effects): void {
  for (const effect of effects) {
    if (effect.type === "disk.write")
      tracer.asked(effect.id, effect.type, `${effect.area}/${effect.file}`, effect.sync);
    else if (effect.type === "disk.rename") tracer.asked(effect.id, effect.type, `${effect.area}/${effect.to}`, true);
  }
}
