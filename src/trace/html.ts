/**
 * Renders a trace as one HTML page. Its script and style are inline, and its content security policy stops it from
 * loading anything else.
 *
 * @module
 */
import { escapeHtml as escape } from "../internal/escape.ts"
import * as elements from "./page/elements.ts"
import * as fields from "./page/fields.ts"
import * as main from "./page/main.ts"
import * as outline from "./page/outline.ts"
import * as paint from "./page/paint.ts"
import * as panels from "./page/panels.ts"
import * as picture from "./page/picture.ts"
import { style } from "./page/style.ts"
import * as view from "./page/view.ts"
import { scriptOf } from "./script.ts"
import { type Operation, sizeOf, type Trace } from "./Trace.ts"
import * as words from "./words.ts"

const parts: ReadonlyArray<object> = [words, picture, view, paint, elements, fields, outline, panels, main]

/** JSON that cannot end the HTML element around it. */
const inert = (trace: Trace): string => JSON.stringify(trace).replaceAll("<", "\\u003c")

/** The expression by which the script reads that JSON. */
const recorded = `JSON.parse(document.getElementById("trace").textContent)`

const clocks: { readonly [clock in Trace["clock"]]: string } = {
  virtual: "virtual time",
  real: "real time",
  steps: "steps of one execution",
}

/** The operations of a trace that has no events to draw them beside. A table replaces its diagram. */
const listed = ({ events, operations = [] }: Trace): ReadonlyArray<Operation> => events.length === 0 ? operations : []

const about = ({ beganAt, clock, ...trace }: Trace): string =>
  [...sizeOf(trace), clocks[clock], ...beganAt === undefined ? [] : [`from ${beganAt}`]].join(" · ")

const row = ({ clock, verdict }: Trace, { client, id, invokedAt, label, outcome, result }: Operation): string => {
  const cells = [clock === "steps" ? `step ${invokedAt}` : `${invokedAt} ms`, client, label, result ?? outcome]
  const mark = verdict?.operations.includes(id) === true ? ` class="accused"` : ""
  return `<tr${mark}>${cells.map((cell) => `<td>${escape(cell)}</td>`).join("")}</tr>`
}

const table = (trace: Trace): string =>
  listed(trace).length === 0 ? "" : `<table id="operations">
<tr><th>When</th><th>Client</th><th>Operation</th><th>Result</th></tr>
${listed(trace).map((operation) => row(trace, operation)).join("\n")}
</table>`

const button = (id: string, label: string, text: string): string =>
  `<button type="button" class="icon" id="${id}" aria-label="${label}" title="${label}">${text}</button>`

/** What a page that lets its reader act adds to that of a recorded trace. */
export interface Additions {
  /** HTML below the title, in place of the trace's size. */
  readonly subtitle: string
  /** HTML between the diagram and the states. */
  readonly controls: string
  readonly style: string
  /** Modules for the script, as in `scriptOf`. */
  readonly parts: ReadonlyArray<object>
  /** The name of the function among them that is called with the trace, the document and the window. */
  readonly main: string
  /** The sources that the script may connect to, as a content security policy names them. */
  readonly connects: string
}

/** Renders the page of a recorded trace. */
export const html = (trace: Trace): string =>
  htmlWith(trace, {
    subtitle: `<p>${escape(about(trace))}</p>`,
    controls: "",
    style: "",
    parts: [],
    main: "showRecorded",
    connects: "'none'",
  })

/** Renders a trace's page with these additions. */
export const htmlWith = (trace: Trace, added: Additions): string =>
  `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; connect-src ${added.connects}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${escape(trace.title)} · Synod trace</title>
<style>${style}${added.style}</style>
</head>
<body>
<header>
<div>
<h1 id="title">${escape(trace.title)}</h1>
${added.subtitle}
</div>
<div class="tools">
<div class="group" id="axis">
<button type="button" id="order" aria-pressed="true" title="Space all steps evenly">By order</button>
<button type="button" id="time" aria-pressed="false" title="Space steps by time">By time</button>
</div>
<div class="group">
${button("farther", "Zoom out (−)", "−")}
${button("closer", "Zoom in (+)", "+")}
</div>
${button("theme", "Light or dark", "◐")}
</div>
</header>
<main>
<noscript><p>This page needs JavaScript, which is turned off in this browser.</p></noscript>
<section id="verdict" aria-label="Verdict" hidden></section>
${table(trace)}
<figure>
<div id="stage" role="img" tabindex="0" aria-label="Space-time diagram: nodes as lanes, messages as arrows. Choose a step with the arrow keys. Its events are listed below."></div>
<div id="tip" role="tooltip" hidden></div>
<div id="tags" role="group" aria-label="Types of messages. Press one to hide or show it."></div>
</figure>
<div class="steps" role="group" aria-label="Steps">
<div class="group">
${button("first", "First step (Home)", "⇤")}
${button("previous", "Previous step (←)", "←")}
${button("next", "Next step (→)", "→")}
${button("last", "Last step (End)", "⇥")}
</div>
<input type="range" id="slider" min="0" max="0" value="0" aria-label="Step">
<output id="count" for="slider"></output>
<output id="when" for="slider"></output>
</div>
<ul id="moment" aria-live="polite" aria-label="Events of this step"></ul>
<div class="legend">
<ul id="modes" aria-label="Colours of modes"></ul>
<ul class="marks" aria-label="Marks">
<li><b>●</b>message handled</li><li><b>◆</b>timer fired</li><li><b>▴</b>event emitted</li><li><b>○</b>started</li><li><b>✕</b>stopped or lost</li>
<li><kbd>←</kbd> <kbd>→</kbd> step</li><li><kbd>+</kbd> <kbd>−</kbd> zoom</li>
</ul>
</div>
${added.controls}
<section id="states" aria-label="State of each role"></section>
</main>
<script type="application/json" id="trace">${inert(trace)}</script>
<script>${scriptOf([...parts, ...added.parts], `${added.main}(${recorded}, document, window)`)}</script>
</body>
</html>
`
