// The README's picture: a bar for each ratio to etcd that `bench client` has measured.
import { type ClientFigure, groupByLoad, languagesOf } from "./client-figures.ts";

type Ratio = ClientFigure & { readonly ofEtcd: number };

// All lengths are in pixels. The picture fits the text column of a README on GitHub.
const WIDTH = 760;
const MARGIN = 20;
const TITLE_Y = 32;
const ETCD_LABEL_Y = 62;
const FIRST_BAR_Y = 76;
/** Left of the bars stand the case and the language. */
const BARS_X = 250;
/** Leaves space for the figure behind the longest bar. */
const LONGEST_BAR = 440;
const BAR_HEIGHT = 15;
const ROW_HEIGHT = 18;
const GROUP_GAP = 12;
const LABEL_GAP = 8;
/** From the top of a bar to the baseline of its labels. */
const BASELINE = 12;

/** The picture has its own background, since a page's theme may differ from the colour scheme that the browser reports. */
const STYLE = `<style>
text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.title { font-size: 15px; font-weight: 600 }
.background { fill: #ffffff; stroke: #d1d9e0 }
.etcd { stroke: #1f2328; stroke-dasharray: 4 3 }
.bar { fill: #4493f8 }
.bar.second { fill: #e8873a }
@media (prefers-color-scheme: dark) {
  text { fill: #f0f6fc }
  .background { fill: #0d1117; stroke: #3d444d }
  .etcd { stroke: #f0f6fc }
}
</style>`;

/** Returns the picture as SVG. Throws if no figure has a ratio to etcd. */
export function clientPicture(figures: readonly ClientFigure[], store: string): string {
  const ratios = figures.filter((figure): figure is Ratio => figure.ofEtcd !== null);
  if (ratios.length === 0)
    throw new Error("--picture: no case was measured beside etcd: run cases of Go or Node");
  const languages = languagesOf(ratios);
  const etcdLength = LONGEST_BAR / Math.max(1, ...ratios.map(({ ofEtcd }) => ofEtcd));
  const etcdX = Math.round(BARS_X + etcdLength);

  const rows: string[] = [];
  let y = FIRST_BAR_Y;
  for (const group of groupByLoad(ratios)) {
    rows.push(text(MARGIN, y + BASELINE, caseLabel(group.work, group.callers)));
    for (const { language, ofEtcd } of group.figures) {
      const length = Math.round(ofEtcd * etcdLength);
      const classes = languages.indexOf(language) % 2 === 0 ? "bar" : "bar second";
      // The figure of a short bar stands behind etcd's line, which would otherwise cross it.
      const figureX = Math.max(BARS_X + length, etcdX) + LABEL_GAP;
      rows.push(
        text(BARS_X - LABEL_GAP, y + BASELINE, language, "end"),
        `<rect class="${classes}" x="${BARS_X}" y="${y}" width="${length}" height="${BAR_HEIGHT}"/>`,
        text(figureX, y + BASELINE, `${ofEtcd.toFixed(2)}×`),
      );
      y += ROW_HEIGHT;
    }
    y += GROUP_GAP;
  }

  const height = y + LABEL_GAP;
  const title = `Hedgerow on ${store}: calls a second, as a multiple of etcd's`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" role="img" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}">`,
    `<title>${title}</title>`,
    STYLE,
    `<rect class="background" x="0.5" y="0.5" width="${WIDTH - 1}" height="${height - 1}" rx="6"/>`,
    `<text class="title" x="${MARGIN}" y="${TITLE_Y}">${title}</text>`,
    ...rows,
    text(etcdX, ETCD_LABEL_Y, "etcd = 1", "middle"),
    `<line class="etcd" x1="${etcdX}" y1="${ETCD_LABEL_Y + LABEL_GAP}" x2="${etcdX}" y2="${y - LABEL_GAP}"/>`,
    "</svg>\n",
  ].join("\n");
}

/** A watch's name has the number of its watchers, and its single caller only puts. */
function caseLabel(work: string, callers: number): string {
  if (work.startsWith("watch")) return work;
  return `${work}, ${callers} caller${callers === 1 ? "" : "s"}`;
}

function text(x: number, y: number, content: string, anchor: string = "start"): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${content}</text>`;
}
