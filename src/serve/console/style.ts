/**
 * The console's style, in the colours of the trace page.
 *
 * @module
 */
import { palette } from "../../trace/page/style.ts"

export const style: string = `${palette}
:root { --good: light-dark(#00704f, #3fc79d); --wary: light-dark(#855400, #f0ab3c); --mono: 13px/1.55 ui-monospace, Menlo, Consolas, monospace }
* { box-sizing: border-box; min-width: 0 }
[hidden], .note:empty, .stack:empty { display: none !important }
:focus-visible { outline: 2px solid var(--accent); outline-offset: 1px }
:is(.scroll, pre, summary, a, #rows button):focus-visible { outline-offset: -2px }
body { max-width: 96rem; margin: 0 auto; padding: 0 clamp(0.75rem, 2.5vw, 2rem) 2rem; background: var(--paper); color: var(--ink); font: 14px/1.5 system-ui, sans-serif; font-variant-numeric: tabular-nums; overflow-wrap: anywhere }
h1, h2, p, pre, figure { margin: 0 }
h1 { display: flex; align-items: center; gap: 0.5rem; font-size: 1.2rem; letter-spacing: -0.02em }
h1 svg { width: 1.4rem }
h2 { font-size: 0.95rem; font-weight: 600 }
small { color: var(--faint); font-size: 0.8rem; font-weight: 400 }
code, pre, textarea { font: var(--mono) }
code { color: light-dark(#86397a, #dd8fbb) }
pre { max-height: 32rem; padding: 0.75rem 1rem; overflow: auto; white-space: pre-wrap }
mark { margin: 0 1px; padding: 0 2px; border-radius: 3px; background: color-mix(in srgb, var(--wary) 14%, transparent); color: var(--wary); font: var(--mono); direction: ltr; unicode-bidi: isolate }
summary { padding: 0.55rem 1rem; color: var(--faint); font-size: 0.8rem; cursor: pointer }

button, input, select, textarea { max-width: 100%; padding: 0.35rem 0.75rem; border: 1px solid color-mix(in srgb, var(--faint) 45%, transparent); border-radius: 6px; background: var(--card); color: inherit; accent-color: var(--accent) }
button, select, input:not([type=checkbox]) { min-height: 2.15rem; font: inherit }
button { cursor: pointer }
button:hover { border-color: var(--accent) }
button.primary { border-color: var(--accent); background: var(--accent); color: var(--card) }
button.bad { color: var(--alarm) }
button[aria-disabled=true], [aria-busy=true] button { opacity: 0.45; pointer-events: none }

.stack { display: grid; gap: 1rem }
.bar { display: flex; flex-wrap: wrap; align-items: center; gap: 0.5rem 0.6rem; padding: 0.75rem 1rem }
.grow { flex: 1 1 auto }
header.bar { padding: 1.1rem 0; column-gap: 1rem }
.card, dialog { border: 1px solid var(--rule); border-radius: 10px; background: var(--card); color: inherit }
.card { overflow: hidden }
.scroll { overflow: auto }
.good { --tone: var(--good) } .wary { --tone: var(--wary) } .bad { --tone: var(--alarm) }
.badge, .note { background: color-mix(in srgb, var(--tone, var(--faint)) 11%, transparent) }
.badge { display: inline-block; padding: 0.1rem 0.6rem; border-radius: 0.8rem; color: var(--tone, var(--faint)); font-size: 0.8rem; font-weight: 500 }
.note { padding: 0.6rem 1rem; border: 1px solid color-mix(in srgb, var(--tone) 35%, transparent); border-radius: 8px }

table { width: 100%; border-spacing: 0 }
th, td { padding: 0.45rem 1rem; border-top: 1px solid var(--rule); text-align: left; white-space: nowrap }
thead th { background: color-mix(in srgb, var(--paper) 60%, var(--card)); color: var(--faint); font-size: 0.8rem; font-weight: 500 }
caption { padding: 3rem; border-top: 1px solid var(--rule); color: var(--faint) }
.number { text-align: right }

#sign-in { width: min(26rem, 100%); margin: 2rem auto; padding: 1.5rem; gap: 0.75rem }
#deployment table { white-space: nowrap }
#deployment :is(th, td):nth-child(n + 6) { text-align: right }
#overview { grid-template-columns: 3fr 2fr }
#overview details, #page .bar, #state { border-top: 1px solid var(--rule) }
#members small { display: block }
#progress label { display: flex; flex-wrap: wrap; justify-content: space-between; gap: 0.25rem 1rem; padding: 0 1rem 0.9rem }
progress { width: 100%; accent-color: var(--accent) }

#plots { max-height: 24rem }
figure { display: flex; flex-direction: column }
figure b { color: var(--accent); font-size: 1.1rem; font-weight: 600 }
.plot { flex: 1; display: grid; grid-template: minmax(3.2rem, 1fr) auto / 3.4rem 1fr; gap: 0.15rem 0.5rem; padding: 0 1rem 0.5rem 0.5rem; color: var(--faint); font-size: 0.7rem; white-space: nowrap }
.plot div { display: flex; justify-content: space-between }
.plot .y { flex-direction: column; align-items: end; margin: -0.5rem 0 }
.plot .x { grid-column: 2 }
.plot svg { width: 100%; height: 0; min-height: 100%; overflow: visible }
.plot path { fill: none; stroke: var(--accent); stroke-width: 2; stroke-linecap: round; stroke-linejoin: round; vector-effect: non-scaling-stroke }
.plot .rules { stroke: var(--rule); stroke-width: 1 }
#p99Ms, #p99Ms-line { color: var(--wary); stroke: var(--series-2) }

#data { display: grid; grid-template-columns: 16rem 1fr }
#data .note { margin: 0 1rem 0.75rem }
nav { padding-bottom: 0.5rem; border-right: 1px solid var(--rule) }
nav a { display: flex; align-items: baseline; justify-content: space-between; gap: 0.5rem; margin: 0 0.5rem; padding: 0.4rem 0.5rem; border-radius: 6px; color: inherit; text-decoration: none }
nav small { flex: none }
nav a:hover, #rows tbody tr:hover { background: var(--paper) }
nav a[aria-current=true] { background: var(--fresh); color: var(--accent) }
#search { padding-top: 0 }
#search label { display: flex; align-items: center; gap: 0.25rem }
#key { flex: 1 1 9rem }
#rows :is(th, td) { max-width: 20rem; overflow: hidden; text-overflow: ellipsis; white-space: pre }
#rows tbody th { padding: 0 0.5rem; font-weight: 500 }
#rows button { min-width: 2.5rem; padding-inline: 0.5rem; border: 0; background: none; overflow: hidden; text-align: left; text-overflow: ellipsis; vertical-align: middle; white-space: pre }
#rows button, #rows button code { color: var(--accent) }
#rows button:hover { text-decoration: underline }

dialog { width: 44rem; max-width: calc(100vw - 1rem); padding: 1.25rem; box-shadow: 0 1rem 3rem #0004 }
dialog::backdrop { background: #0007 }
dialog .bar { padding: 0 }
textarea { height: min(16rem, 40vh); padding: 0.75rem 1rem; resize: vertical }
dialog:has(#other:not([hidden])) textarea { height: min(16rem, 26vh) }
#other-row { max-height: min(16rem, 24vh); margin-top: 0.5rem; border-radius: 6px; background: var(--paper) }

@media (max-width: 62rem) {
  #overview, #data { grid-template-columns: 1fr }
  nav { max-height: 18rem; overflow: auto; border-right: 0; border-bottom: 1px solid var(--rule) }
}
@media (max-width: 40rem) {
  h1 { flex: 1 }
  #cluster { order: 1; width: 100% }
  #overview, #migrations, nav { order: 1 }
  nav { border-top: 1px solid var(--rule); border-bottom: 0 }
  #search :is(select, label) { flex: 1 }
  #key, div:has(> #chosen) { flex-basis: 100% }
  #read { flex: 1 }
  .wide { display: none }
  .version { min-width: 4.5rem; font-size: 0.8rem; white-space: normal }
  :is(th, td):not(:first-child) { padding-inline: 0 0.6rem }
  #rows :is(th, td) { max-width: 12rem }
  #rows :is(th, td):not(:first-child) { padding-right: 1.25rem }
}
`
