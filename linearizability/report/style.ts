/**
 * The style sheet of the checker's report pages, on top of the one that all tools' reports share.
 */

import { REPORT_STYLE } from "../../harness/pages/document.tsx";

/**
 * The colours are distinguishable for colour-blind readers, and results differ in more than colour.
 * A backslash only continues a line.
 */
export const STYLE = `${REPORT_STYLE}
:root { color-scheme: light dark; --ok: #4f9d83; --fail: #e0a43a; --info: #8d87b8;
  --event: light-dark(#6a4c93, #a585d6);
  --server0: #aab4bf; --server1: #2a6f97; --server2: #b0643c; --server3: #6a4c93;\
 --server4: #5b8c5a; --server5: #b5577d; }
header { border-left: 10px solid var(--ok); } \
header.violation { border-color: var(--bad); } \
header.unknown { border-color: var(--fail); }
.lead { font-size: 17px; } \
summary { cursor: pointer; font-weight: 600; } \
li { margin: 3px 0; }
code, pre { font: 13px/1.55 ui-monospace, "DejaVu Sans Mono", Menlo, monospace; }
code { background: light-dark(#eef1f4, #2b333d); padding: 2px 6px; border-radius: 4px; }
pre { margin: 0; white-space: pre-wrap; background: light-dark(#1f2933, #0c1015);\
 color: #e6ebf0; padding: 14px 18px; border-radius: 6px; }
.tiles { display: flex; flex-wrap: wrap; gap: 12px; margin-top: 16px; }
.tiles div { background: var(--paper); border-radius: 6px; padding: 8px 16px; min-width: 110px;\
 color: var(--soft); font-size: 13px; }
.tiles b { display: block; color: var(--ink); font-size: 21px; line-height: 1.3; }
.versus div { margin-top: 14px; border: 1px solid var(--line); border-top: 4px solid var(--ok);\
 border-radius: 6px; padding: 8px 14px; overflow-wrap: anywhere; }
.versus div + div { border-top-color: var(--bad); } \
.versus span { color: var(--soft); font-size: 13px; display: block; }
tr.heading td { font-weight: 700; background: var(--paper); } \
tr.guarantee td:nth-child(odd) { white-space: nowrap; } \
select { font: inherit; max-width: 420px; }
tr.culprit td, tr.broken td { background: light-dark(#fbe9e7, #46262a); font-weight: 600; }
tr.possibly-broken td, tr.partly-checked td { background: light-dark(#fdf6e7, #3a321f); }
tr.not-checked td, tr.not-exercised td { color: var(--soft); }
.small-diagram, .lanes { fill: var(--ink); font-size: 12px; }
text.tick, text.label, text.small { fill: var(--soft); font-size: 11px; } \
text.tick { text-anchor: middle; } \
text.label { text-anchor: end; }
text.client, text.request { font-weight: 600; } \
text.bandname { fill: light-dark(#96483b, #f0a79c); font-size: 11px; } \
text.remark { font-size: 12px; font-weight: 600; fill: var(--bad); }
text.words { font-size: 10px; fill: #fff; pointer-events: none; }
.grid { stroke: var(--line); } \
rect.band { fill: var(--band); opacity: .5; } \
rect.lane { fill: light-dark(#f7f8fa, #1e252e); } \
rect.lane.odd { fill: light-dark(#eff1f5, #242c36); }
rect.bar { stroke-width: 1.5; } \
rect.bar.ok { fill: light-dark(#dff0ea, #1d3a31); stroke: var(--ok); } \
rect.bar.fail { fill: light-dark(#fbf0d9, #40351c); stroke: var(--fail); } \
rect.bar.info { fill: light-dark(#eae8f5, #2f2c47); stroke: var(--info);\
 stroke-dasharray: 5 4; }
rect.bar.culprit { fill: light-dark(#fbe1dd, #4d2528); stroke: var(--bad); stroke-width: 3; } \
text.place { fill: var(--card); text-anchor: middle; font-size: 11px; font-weight: 700; }
.event, marker { fill: var(--event); font-size: 11px; } \
circle.culprit { fill: var(--bad); }
line.arrow { stroke: var(--event); stroke-width: 1.2; opacity: .8; } \
line.arrow.faint { opacity: .25; stroke-width: .8; }
rect.op { opacity: .9; } \
rect.op.few { stroke: var(--bad); stroke-width: 2; opacity: 1; }
rect.density { fill: #9fb3c8; } \
rect.view { fill: #2a6f9722; stroke: var(--blue); }
.controls { display: flex; gap: 8px; align-items: center; margin: 8px 0 6px; font-size: 13px; } \
output { color: var(--soft); margin-left: auto; }
button { font: inherit; border: 1px solid light-dark(#c9d1da, #46515e); background: var(--card);\
 border-radius: 5px; padding: 3px 12px; cursor: pointer; }
.lanes { cursor: grab; touch-action: none; user-select: none; border-top: 1px solid var(--line); } \
.strip { cursor: pointer; }
.taken { color: light-dark(#1c7a54, #62d0a2); } \
.partly { color: light-dark(#b87400, #f0b64f); } \
.untaken { color: light-dark(#c8372d, #ff8a80); }
.reach { margin-top: 10px; } \
.reach svg { max-width: 100%; height: auto; }
.reach :is(.taken, .partly, .untaken) > :is(.edge, .state) { stroke: currentColor !important; }
.reach .untaken > :is(.edge, .state) { stroke-dasharray: 5 4; }
.reach .taken > .state { fill: light-dark(#dff0ea, #1d3a31); }
`;
