/**
 * The script of build/charts/index.html, the page that shows all statecharts of spec/: a navigation
 * bar, a search, and the viewer. The page's address says what is shown and selected.
 */
import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import {
  type ChartData,
  chartDataOfPage,
  type View,
  viewShowing,
} from "../../../src/web/viewer/chart-data.ts";
import { Notation } from "../../../src/web/viewer/notation.tsx";
import { focusOf, type Selection, Viewer } from "../../../src/web/viewer/viewer.tsx";
import { WIDE_SCREENS } from "../zab/picture-element.ts";
import { INTRODUCTIONS, linkOf, parseLink, SIDE_BY_SIDE, viewsOf } from "./link.ts";
import { Search } from "./search.tsx";
import { Toolbar } from "./toolbar.tsx";

/** The charts that have a tab, in the order in which a newcomer should read them. */
const TABS = ["election", "leader", "follower", "observer", "session"];

/** The state of an entry in the browser's history that the next selection may replace. */
const REPLACEABLE = "selection";

function Charts({ chartData }: { readonly chartData: ChartData }) {
  const others = chartData.views.filter(({ name }) => !TABS.includes(name));
  const [showsCoverage, setShowsCoverage] = useState(false);

  const [{ name, selection }, show] = useState(() => parseLink(chartData, location.hash));
  useEffect(() => {
    const follow = (): void => show(parseLink(chartData, location.hash));
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, [chartData]);

  const views = viewsOf(chartData, name);
  const introduction = INTRODUCTIONS[name];

  // A chart that needs the whole height has its rule at the side, where details take its place.
  const { rule = "", opensWhole = false } = views.length === 1 ? views[0]! : {};
  const showsRule = rule !== "" && (selection === null || !opensWhole);

  const select = (next: Selection | null): void => {
    // A single pane changes to the view that contains the selection.
    const canChangeView = next !== null && views.length === 1;
    const shown = {
      name: canChangeView
        ? viewShowing(chartData, views[0] as View, focusOf(next.subject)).name
        : name,
      selection: next,
    };

    // The browser's back button returns to each view and to the target of each link, such as a
    // search result, but not to each selection that has followed.
    const isInSameView = shown.name === name;
    if (isInSameView && history.state === REPLACEABLE) {
      history.replaceState(REPLACEABLE, "", linkOf(shown));
    } else if (linkOf(shown) !== location.hash) {
      history.pushState(isInSameView ? REPLACEABLE : null, "", linkOf(shown));
    }
    show(shown);
  };

  useEffect(() => {
    // While nothing has the focus, keys go to the chart.
    const listen = (event: KeyboardEvent): void => {
      if (event.target === document.body) {
        document.querySelector(".overview")?.dispatchEvent(new KeyboardEvent("keydown", event));
      }
    };
    addEventListener("keydown", listen);
    return () => removeEventListener("keydown", listen);
  }, []);

  const tab = (target: string, text = target) => (
    <a key={target} href={`#${target}`} aria-current={target === name}>
      {text}
    </a>
  );

  return (
    <>
      <nav>
        {Object.entries(INTRODUCTIONS).map(([target, { tab: text }]) => tab(target, text))}
        {TABS.map((target) => tab(target))}
        {tab(SIDE_BY_SIDE, "side by side")}
        <select
          aria-label="Other charts"
          value={others.some((view) => view.name === name) ? name : ""}
          onChange={({ currentTarget }) => location.assign(`#${currentTarget.value}`)}
        >
          <option value="" disabled>
            other charts
          </option>
          {[...new Set(others.map(({ group }) => group))].map((group) => (
            <optgroup key={group} label={group}>
              {others.map(
                (view) => view.group === group && <option key={view.name}>{view.name}</option>,
              )}
            </optgroup>
          ))}
        </select>
        <Search chartData={chartData} near={name} />
        <button
          type="button"
          aria-label="Light or dark"
          title="Light or dark"
          onClick={toggleColorScheme}
        >
          ◐
        </button>
        <button type="button" aria-label="Help" popovertarget="help">
          ?
        </button>
      </nav>
      {introduction === undefined ? (
        <>
          <Toolbar
            chartData={chartData}
            views={views}
            showsCoverage={showsCoverage}
            setShowsCoverage={setShowsCoverage}
          />
          <div class={opensWhole ? "chart tall" : "chart"}>
            <Viewer
              key={views.length > 1 ? name : views[0]?.chart}
              chartData={chartData}
              views={views}
              selection={selection}
              select={select}
              showsCoverage={showsCoverage}
            />
            {showsRule && <p class="rule">{rule}</p>}
          </div>
        </>
      ) : (
        <main>
          <picture>
            {name === "zab" && <source media={WIDE_SCREENS} srcset="zab.wide.svg" />}
            <img src={`${name}.svg`} alt={introduction.title} />
          </picture>
        </main>
      )}
      <Help />
    </>
  );
}

function toggleColorScheme(): void {
  const { style } = document.documentElement;
  const isDark =
    style.colorScheme === ""
      ? matchMedia("(prefers-color-scheme: dark)").matches
      : style.colorScheme === "dark";
  style.colorScheme = isDark ? "light" : "dark";
}

function Help() {
  return (
    <div id="help" class="notation" popover="auto">
      <p>
        These charts are drawn from <code>spec/</code>. The same charts run in production, are
        searched by the model checker, and replay traces. Select a state or an arrow to see its
        details and to fire events.
      </p>
      <Notation />
      <p>
        Drag or use the wheel to pan. With Ctrl, the wheel zooms. Keys: Tab goes to the next arrow
        or state, Enter selects it, the space bar opens or closes it, Escape closes the details.
        Arrow keys pan, + and − zoom, 0 shows all, / searches. The page's address is a link to the
        selection.
      </p>
      <p>
        The picture "with everything" has its own <a href="how-to-read.svg">legend</a>.
      </p>
    </div>
  );
}

void chartDataOfPage().then((chartData) => render(<Charts chartData={chartData} />, document.body));
