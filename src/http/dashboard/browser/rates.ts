import { byId, showText } from "./dom.ts";
import { now } from "./time.ts";

const POINTS = 60;

let last: { readonly at: number; readonly calls: number; readonly seconds: number } | null = null;
const rates: number[] = [];
const latencies: number[] = [];

/** Adds a point to the charts: the calls served since the previous point. `text`: this node's metrics. */
export function showRates(text: string): void {
  const sample = {
    at: now(),
    calls: sum(text, "hedgerow_call_duration_seconds_count"),
    seconds: sum(text, "hedgerow_call_duration_seconds_sum"),
  };
  if (last !== null && sample.at > last.at && sample.calls >= last.calls) {
    const calls = sample.calls - last.calls;
    const rate = (calls * 1e3) / (sample.at - last.at);
    const latency = calls === 0 ? 0 : ((sample.seconds - last.seconds) * 1e3) / calls;
    chart("rate", rates, rate, `${rate.toFixed(rate < 10 ? 1 : 0)}/s`);
    chart("latency", latencies, latency, calls === 0 ? "–" : `${latency.toFixed(1)} ms`);
  }
  last = sample;
}

/** Sum of all series of a metric. */
function sum(text: string, name: string): number {
  const lines = text.split("\n").filter((line) => line.startsWith(name));
  return lines.reduce((total, line) => total + Number(line.slice(line.lastIndexOf(" "))), 0);
}

/** Draws the last values as a line, scaled to their maximum. */
function chart(id: string, values: number[], value: number, label: string): void {
  values.push(value);
  if (values.length > POINTS) values.shift();
  const top = Math.max(...values, Number.MIN_VALUE);
  const points = values.map((each, i) => {
    const x = ((POINTS - values.length + i) * 100) / (POINTS - 1);
    return `${x.toFixed(1)},${(29 - (each / top) * 28).toFixed(1)}`;
  });
  byId(id).querySelector("polyline")?.setAttribute("points", points.join(" "));
  showText(`${id}-now`, label);
}
