/**
 * The page: that of a trace, with the controls for stepping.
 *
 * @module
 */
import { htmlWith } from "../../../trace/html.ts"
import { version } from "../../../trace/Trace.ts"
import * as link from "./link.ts"
import * as main from "./main.ts"
import * as panels from "./panels.ts"
import { style } from "./style.ts"

const subtitle = `<select id="models" aria-label="Model" hidden></select>
<p id="world"></p>`

const controls = `<aside id="stepper" aria-label="Next step" aria-busy="true">
<div class="actions">
<button type="button" id="undo" title="Take back the last step (U)">Undo</button>
<button type="button" id="reset" title="Take back all steps">Start over</button>
<button type="button" id="search" title="Let the explorer search for a violation from this step">Search from here</button>
<button type="button" id="share" title="Copy a link to these steps">Copy link</button>
</div>
<p id="notice" role="status" hidden></p>
<h2 id="after"></h2>
<div id="menu" tabindex="-1"></div>
</aside>
<ul id="properties" aria-label="Properties"></ul>`

/** Renders the page, which opens this model unless its link names another. */
export const page = (model: string): string =>
  htmlWith({ format: "synod-trace", version, title: model, clock: "steps", nodes: [], events: [] }, {
    subtitle,
    controls,
    style,
    parts: [link, panels, main],
    main: "showStepper",
    connects: "'self'",
  })
