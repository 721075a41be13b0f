import { type CallCount, Histogram } from "./call-counts.ts";

// The form of metrics. node/metrics/metrics.ts defines most of them, and DESIGN.md lists the other files.

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly labels: Labels;
  readonly value: number | Histogram;
}

/** A value with or without labels. */
type Value = number | Histogram | Sample;

/** One metric with its current values. */
export interface Family {
  readonly name: string;
  readonly type: "counter" | "gauge" | "histogram";
  readonly help: string;
  readonly samples: readonly Sample[];
}

/**
 * Declares metrics, in lines of `type name value help`. The help may continue in the next line. A value can be a list
 * of samples, which may be empty. Texts are inserted as they are.
 */
export function metrics(
  texts: TemplateStringsArray,
  ...given: readonly (string | Value | readonly Value[])[]
): Family[] {
  const inserted = given.map((each, i) => (typeof each === "string" ? each : `{${i}}`));
  const lines = String.raw({ raw: texts }, ...inserted).split(
    /\n\s+(?=(?:counter|gauge|histogram) )/,
  );
  return lines.slice(1).map((line) => {
    const [type = "", name = "", index = "", ...help] = line.trim().split(/\s+/);
    const values = [given[Number(index.slice(1, -1))] as Value | Value[]].flat();
    const samples = values.map((value) =>
      typeof value === "number" || value instanceof Histogram ? { labels: {}, value } : value,
    );
    return { name, type: type as Family["type"], help: help.join(" "), samples };
  });
}

/** One sample per value of a label. */
export function by(label: string, values: Readonly<Record<string, number>>): Sample[] {
  return Object.entries(values).map(([text, value]) => ({ labels: { [label]: text }, value }));
}

/** Numbers of calls by outcome: `ok`, or an error code. */
export function outcomes(labels: Labels, count: Pick<CallCount, "ok" | "errors">): Sample[] {
  return by("code", { ok: count.ok, ...Object.fromEntries(count.errors) }).map((sample) => ({
    ...sample,
    labels: { ...labels, ...sample.labels },
  }));
}
