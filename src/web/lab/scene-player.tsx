/**
 * The lab's menu of prepared scenes. It shows the chosen scene step by step: an explanation, and a
 * button that becomes active when what the step describes has happened.
 */
import { useRef, useState } from "preact/hooks";
import type { Action, LabEnsemble } from "./lab-ensemble.ts";
import { SCENES, type Scene } from "./scenes.ts";

export interface ScenePlayerProps {
  readonly ensemble: LabEnsemble;
  readonly scene: Scene | null;
  /** Is called when the reader picks a scene, which needs a new ensemble. */
  choose(scene: Scene | null): void;
  act(action: Action): void;
}

/** The menu, and the current step of the chosen scene. */
export function ScenePlayer({ ensemble, scene, choose, act }: ScenePlayerProps) {
  const [stepIndex, setStepIndex] = useState(0);
  const step = scene?.steps[stepIndex];
  const isLastStep = scene === null || stepIndex === scene.steps.length - 1;

  // A step stays done although time goes on, and its condition may cease to hold. Otherwise the
  // button could become inactive during a click, or before the reader has finished reading.
  const lastDone = useRef<{ ensemble: LabEnsemble; stepIndex: number } | null>(null);
  if (step?.until?.(ensemble) ?? true) lastDone.current = { ensemble, stepIndex };
  const isStepDone =
    lastDone.current?.ensemble === ensemble && lastDone.current.stepIndex === stepIndex;

  const advance = (): void => {
    const nextStep = scene?.steps[stepIndex + 1];
    if (nextStep === undefined) return;

    for (const action of nextStep.act?.(ensemble) ?? []) act(action);
    setStepIndex(stepIndex + 1);
  };

  return (
    <>
      <label>
        Scene{" "}
        <select
          value={scene?.title ?? "none"}
          onChange={(event) => {
            setStepIndex(0);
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
          {!isLastStep && (
            <button type="button" class="primary" disabled={!isStepDone} onClick={advance}>
              {isStepDone ? "Next" : "Watch…"}
            </button>
          )}
        </section>
      )}
    </>
  );
}
