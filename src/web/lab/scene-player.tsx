/** Shows a prepared scene step by step, at the reader's pace. */
import { useState } from "preact/hooks";
import type { Action, LabEnsemble } from "./lab-ensemble.ts";
import { SCENES, type Scene } from "./scenes.ts";

export interface ScenePlayerProps {
  readonly ensemble: LabEnsemble;
  readonly scene: Scene | null;
  choose(scene: Scene | null): void;
  act(action: Action): void;
}

export function ScenePlayer({ ensemble, scene, choose, act }: ScenePlayerProps) {
  const [at, setAt] = useState(0);
  const step = scene?.steps[at];
  const ready = step?.until?.(ensemble) ?? true;
  const last = scene === null || at === scene.steps.length - 1;
  const next = (): void => {
    const following = scene?.steps[at + 1];
    if (following === undefined) return;
    for (const action of following.act?.(ensemble) ?? []) act(action);
    setAt(at + 1);
  };
  return (
    <>
      <label>
        Scene{" "}
        <select
          onChange={(event) => {
            setAt(0);
            choose(SCENES[event.currentTarget.selectedIndex - 1] ?? null);
          }}
        >
          <option>none</option>
          {SCENES.map(({ title }) => (
            <option key={title}>{title}</option>
          ))}
        </select>
      </label>
      {step !== undefined && (
        <section class="scenes" aria-label="Scene">
          <p aria-live="polite">{step.say}</p>
          {!last && (
            <button type="button" class="primary" disabled={!ready} onClick={next}>
              {ready ? "Next" : "Watch…"}
            </button>
          )}
        </section>
      )}
    </>
  );
}
