/** The frame of the pages that contain the viewer of charts. */
// biome-ignore-all lint/security/noDangerouslySetInnerHtml: HTML has no escaping in scripts.
import { readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import type { ComponentChildren } from "preact";
import { inCheckout } from "../../testing/support/checkout.ts";
import type { Atlas } from "../viewer/atlas.ts";
import { PICTURE_STYLE } from "../viewer/picture.tsx";
import { type DocumentParts, htmlDocument } from "./document.tsx";

export const ATLAS_FILE = inCheckout("build/atlas.json");

/** The atlas as the build stores it. */
export type StoredAtlas = Omit<Atlas, "files">;

/** The part of the atlas about these charts. */
export function storedAtlas(ids: readonly string[]): StoredAtlas {
  const { charts, views, actions } = JSON.parse(readFileSync(ATLAS_FILE, "utf8")) as StoredAtlas;
  return {
    charts: charts.filter(({ id }) => ids.includes(id)),
    views: views.filter(({ chart }) => ids.includes(chart)),
    messages: [],
    actions,
  };
}

/** Joins style sheets, given by their paths in src/web. */
export function stylesOf(...files: readonly string[]): string {
  return files.map((file) => readFileSync(inCheckout(`src/web/${file}`), "utf8")).join("");
}

/** A self-contained HTML file with the atlas and the sources that it refers to. */
export function viewerDocument(
  parts: DocumentParts,
  atlas: StoredAtlas,
  body?: ComponentChildren,
): string {
  const places = atlas.charts.flatMap(({ states, transitions, guards }) => [
    ...[...states, ...transitions].map(({ place }) => place),
    ...[...states, ...transitions]
      .flatMap((it) => it.implements ?? [])
      .map((name) => atlas.actions[name]!.place),
    ...Object.values(guards),
  ]);
  const names = [...new Set(places.map(([file]) => file))];
  const files = Object.fromEntries(
    names.map((file) => [file, readFileSync(inCheckout(file), "utf8")]),
  );
  const style = parts.style + PICTURE_STYLE + stylesOf("viewer/style.css");
  const text = JSON.stringify({ ...atlas, files });
  const json = JSON.stringify(gzipSync(text).toString("base64"));
  return htmlDocument({ ...parts, style }, [body, <Data id="atlas" json={json} />]);
}

/** Data for the page's script. */
export function Data({ id, json }: { readonly id: string; readonly json: string }) {
  return (
    <script
      type="application/json"
      id={id}
      dangerouslySetInnerHTML={{ __html: json.replaceAll("<", "\\u003c") }}
    />
  );
}
