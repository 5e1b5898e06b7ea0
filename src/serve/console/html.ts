/**
 * Renders the console as one page. Its script consists of the modules in `page`, which must export all that they
 * declare. Its policy allows only that script, its style, and requests to its own origin.
 *
 * @module
 */
import { createHash } from "node:crypto"
import { scriptOf } from "../../trace/script.ts"
import * as api from "./page/Api.ts"
import * as browser from "./page/Browser.ts"
import * as dom from "./page/dom.ts"
import * as editor from "./page/Editor.ts"
import * as grid from "./page/grid.ts"
import * as main from "./page/main.ts"
import * as members from "./page/members.ts"
import * as partitions from "./page/partitions.ts"
import * as plots from "./page/Plots.ts"
import * as text from "./page/text.ts"
import { style } from "./style.ts"

const script = scriptOf(
  [dom, text, api, members, plots, partitions, grid, editor, browser, main],
  "new ConsolePage(document.body.dataset.root, window).start()",
)

const logo = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24" fill="#2b86d1" aria-hidden="true">
<path d="M12 5 4 19h16z" fill="none" stroke="#2b86d1" stroke-width="1.5"/>
<circle cx="12" cy="5" r="4"/><circle cx="4" cy="19" r="3"/><circle cx="20" cy="19" r="3"/></svg>`

/** The field has no name, so no browser can put it into a URL. */
const signIn = `<form id="sign-in" class="card stack" hidden>
<h2 id="wanted"></h2>
<small>Enter the operator's token if the nodes have one, or else that of the clients. This page forgets it when you leave.</small>
<input id="token" type="password" aria-label="Token" aria-describedby="wanted" autocomplete="off" required>
<p id="wrong" class="note bad" role="alert"></p>
<button class="primary">Sign in</button>
</form>`

/** `figures` has the label of each line, by the name of its figure. */
const plot = (id: string, title: string, figures: Readonly<Record<string, string>>): string =>
  `<figure class="card">
<figcaption class="bar"><h2 class="grow">${title}</h2>
${Object.entries(figures).map(([name, label]) => `<small>${label} <b id="${name}">–</b></small>`).join("")}</figcaption>
<div class="plot" aria-hidden="true">
<div class="y"><span id="${id}-top"></span><span>0</span></div>
<svg viewBox="0 0 100 100" preserveAspectRatio="none"><path class="rules" d="M0 0h100M0 50h100M0 100h100"/>
${Object.keys(figures).map((name) => `<path id="${name}-line"/>`).join("")}</svg>
<div class="x"><span>a minute ago</span><span>now</span></div>
</div>
</figure>`

const overview = `<div id="notes" class="stack"></div>
<section id="deployment" class="card" hidden><h2 class="bar">Partitions</h2>
<div class="scroll" tabindex="0"><table aria-label="Partitions">
<thead><tr><th>${partitions.columns().join("<th>")}</thead><tbody id="partitions"></tbody>
</table></div>
</section>
<div id="overview" class="stack">
<section class="card">
<h2 id="members-title" class="bar">Members</h2>
<div class="scroll"><table aria-label="Members">
<thead><tr><th>Node<th>Role<th class="number" title="Decided slots that the node has yet to apply">Lag<th class="number wide">Applied<th class="number wide">Disk<th>Version</thead>
<tbody id="members"></tbody>
</table></div>
<details><summary>Versions of the services <span id="mixed"></span></summary>
<div class="scroll"><table><thead><tr><th>Service<th>Version<th>Nodes</thead><tbody id="versions"></tbody></table></div>
</details>
</section>
<div id="plots" class="stack">
${plot("calls", "Calls per second", { perSecond: "" })}
${plot("latency", "Latency", { medianMs: "median", p99Ms: "p99" })}
</div>
</div>
<section id="migrations" class="card" hidden><h2 class="bar">Migrations under way</h2><div id="progress"></div></section>`

const data = `<div id="data" class="card" hidden>
<nav aria-label="Tables">
<h2 class="bar">Tables</h2>
<div id="tables"></div>
<details id="read-only"><summary>Read-only tables</summary><div id="protected"></div></details>
<details><summary>State outside tables</summary><div id="states"></div></details>
</nav>
<section aria-labelledby="chosen">
<div class="bar">
<div class="grow"><h2 id="chosen"></h2><small id="size"></small></div>
<small id="read"></small><button id="add" class="primary">Add row</button>
</div>
<form id="search" class="bar" role="search">
<select id="index" aria-label="Search by"></select>
<select id="relation" aria-label="Comparison"><option value="equals">is<option value="prefix">starts with<option value="gte">is at least<option value="lte">is at most</select>
<input id="key" type="search" aria-label="Key to search for" placeholder="anything" autocomplete="off" autocapitalize="off" spellcheck="false">
<label><input id="reverse" type="checkbox"> Descending</label>
<button>Search</button>
</form>
<p id="failure" class="note bad" role="alert"></p>
<div role="status"><p id="outcome" class="note good"></p></div>
<div id="page">
<div class="scroll" tabindex="0" role="group" aria-label="Rows"><table id="rows"></table></div>
<div class="bar"><small id="position" class="grow" role="status"></small><button id="previous">Previous</button><button id="next">Next</button></div>
</div>
<pre id="state" tabindex="0"></pre>
</section>
</div>`

const dialog = `<dialog id="editor" aria-labelledby="edited"><div class="stack">
<div><h2 id="edited"></h2><small id="edited-table"></small></div>
<textarea id="draft" aria-label="The row as JSON" autocomplete="off" autocapitalize="off" spellcheck="false"></textarea>
<p id="refusal" class="note bad" role="alert"></p>
<div id="other">
<div class="bar"><span id="other-caption" class="grow"></span><button id="adopt">Edit this instead</button></div>
<pre id="other-row" tabindex="0"></pre>
</div>
<div id="actions" class="bar">
<button id="delete" class="bad">Delete</button><span class="grow"></span>
<button id="close">Close</button><button id="save" class="primary" title="Ctrl+Enter"></button>
</div>
<div id="confirmation" class="bar">
<span class="grow">Delete this row for good?</span><button id="keep">Keep it</button><button id="confirm" class="bad">Delete it</button>
</div>
<div id="discarding" class="bar">
<span class="grow">Discard your changes?</span><button id="go-on">Keep editing</button><button id="discard" class="bad">Discard</button>
</div>
</div></dialog>`

const html = (root: string): string =>
  `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Synod console</title>
<link rel="icon" href="data:image/svg+xml,${encodeURIComponent(logo)}">
<style>${style}</style>
</head>
<body data-root="${root}" translate="no">
<header class="bar">
<h1>${logo}Synod</h1><small id="cluster" class="grow"></small><span id="pulse"></span><button id="sign-out" hidden>Sign out</button>
</header>
<main>
<noscript><p>This page needs JavaScript, which is turned off in this browser.</p></noscript>
${signIn}
<div id="content" class="stack" hidden>
<p id="outage" class="note bad" role="alert"></p>
<div id="warnings" class="stack"></div>
${overview}
<div id="obstacles" class="stack"></div>
${data}
</div>
</main>
${dialog}
<script type="module">${script}</script>
</body>
</html>
`

/** A browser hashes the text with its line ends normalized. */
const hashOf = (source: string): string =>
  `'sha256-${createHash("sha256").update(source.replaceAll("\r\n", "\n")).digest("base64")}'`

const policy = [
  "default-src 'none'",
  `script-src ${hashOf(script)}`,
  `style-src ${hashOf(style)}`,
  "img-src data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
]

/** The page. `root` leads from its URL to `/v1/`. */
export const respond = (root: string): Response => {
  const body = new TextEncoder().encode(html(root))
  const headers = {
    "content-type": "text/html; charset=utf-8",
    "content-length": `${body.length}`,
    "content-security-policy": policy.join("; "),
    "cache-control": "no-store",
    "referrer-policy": "same-origin",
    "x-content-type-options": "nosniff",
    "x-frame-options": "DENY",
  }
  return new Response(body, { headers })
}
