// Draws one measure of several series over time, with uPlot. Where readings are missing, the line is too.
import uPlot from "../packages/uplot.js";
import { addStyle, html, useEffect, useLayoutEffect, useRef } from "../ui.js";

await addStyle(new URL("../packages/uplot.css", import.meta.url));

const HEIGHT = 200;
const GAP_SECONDS = 150;
const WIDEN_GAPS = 2; // uPlot's NULL_EXPAND: a gap reaches to the series' own next reading, not to that of another
const [SHORTEST, LONGEST] = [300, 3600]; // seconds that a chart spans
const BINARY_STEPS = Array.from({ length: 36 }, (_, power) => 2 ** (power + 10));

/** Returns a series as uPlot's columns, with a null wherever its readings are far apart. */
function columnsOf({ points }, part) {
  const spaced = points.flatMap((point, index) => {
    const gap = index && point[0] - points[index - 1][0] > GAP_SECONDS;
    return [...(gap ? [[point[0] - 1, null]] : []), [point[0], point[part]]];
  });
  return [spaced.map(([time]) => time), spaced.map(([, amount]) => amount)];
}

/** Returns the times of all series, and for each its amounts: undefined where its line goes on, and null where it has a gap. */
export const joined = (series, part) => uPlot.join(series.map((each) => columnsOf(each, part)), series.map(() => [WIDEN_GAPS, WIDEN_GAPS]));

/** Returns a function that tells a colour of the style sheet as it is now; a canvas knows no variables. */
const colour = (element, name) => () => {
  element.style.color = `var(--${name})`;
  return getComputedStyle(element).color;
};

function optionsOf(element, count, { format, least, binary }, latest) {
  const axis = { stroke: colour(element, "muted"), font: `11px ${getComputedStyle(element).fontFamily}`, ticks: { show: false } };
  const clock = (time) => new Date(time * 1000).toLocaleTimeString(undefined, { hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
  const span = (plot) => Math.min(LONGEST, Math.max(SHORTEST, latest.current.now - plot.data[0][0]));
  const line = (index) => {
    const stroke = colour(element, `series-${index}`);
    const few = (plot, number) => plot.data[number].filter((amount) => typeof amount === "number").length < 3;
    return { stroke, width: 2, points: { show: few, size: 6, fill: stroke }, fill: count === 1 ? () => stroke().replace(")", ", 0.1)") : undefined };
  };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [10, 16, 0, 0],
    legend: { show: false },
    cursor: { y: false, points: { show: false }, drag: { x: false, y: false } },
    scales: { x: { range: (plot) => [latest.current.now - span(plot), latest.current.now + 1] }, y: { range: (_, low, high) => [0, Math.max(least, high * 1.15)] } },
    axes: [
      { ...axis, size: 28, grid: { show: false }, incrs: [60, 120, 300, 600, 900, 1800], values: (_, times) => times.map(clock) },
      { ...axis, size: 56, grid: { stroke: colour(element, "line"), width: 1 }, incrs: binary && BINARY_STEPS, values: (_, amounts) => amounts.map(format) },
    ].map(({ incrs, ...rest }) => (incrs ? { incrs, ...rest } : rest)),
    series: [{}, ...Array.from({ length: count }, (_, index) => line(index))],
    hooks: { setCursor: [(plot) => latest.current.onPoint(plot.cursor.left >= 0 ? plot.posToVal(plot.cursor.left, "x") : null)] },
  };
}

export function Chart({ series, measure, now, onPoint }) {
  const [box, plot, latest] = [useRef(), useRef(), useRef()];
  latest.current = { now, onPoint };
  const data = () => joined(series, measure.part);
  useLayoutEffect(() => {
    const made = (plot.current = new uPlot(optionsOf(box.current, series.length, measure, latest), data(), box.current));
    const [scheme, redraw] = [matchMedia("(prefers-color-scheme: dark)"), () => made.redraw()];
    const sized = new ResizeObserver(([{ contentRect }]) => made.setSize({ width: contentRect.width, height: HEIGHT }));
    const themed = new MutationObserver(redraw);
    sized.observe(box.current);
    themed.observe(document.documentElement, { attributes: true });
    scheme.addEventListener("change", redraw);
    return () => {
      sized.disconnect();
      themed.disconnect();
      scheme.removeEventListener("change", redraw);
      made.destroy();
    };
  }, [series.length]);
  useEffect(() => plot.current.setData(data()), [now]);
  return html`<div ref=${box} class="chart" role="img" aria-label="${measure.title} over time. The table below has the figures."></div>`;
}
