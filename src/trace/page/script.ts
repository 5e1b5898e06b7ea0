/**
 * Builds the page's script from functions of this program, as text. So the script is type-checked and published with
 * everything else, and needs no bundler. All parts share one scope, so whatever a part uses must be exported by a part.
 *
 * @module
 */
import * as tell from "../tell.ts"
import * as words from "../words.ts"
import * as around from "./around.ts"
import * as aside from "./aside.ts"
import * as diagram from "./diagram.ts"
import * as main from "./main.ts"
import * as paint from "./paint.ts"
import * as panel from "./panel.ts"
import * as picture from "./picture.ts"
import * as scene from "./scene.ts"
import * as state from "./state.ts"
import * as view from "./view.ts"

const parts: ReadonlyArray<object> = [
  words,
  tell,
  state,
  picture,
  view,
  scene,
  paint,
  around,
  diagram,
  panel,
  aside,
  main,
]

const declared = ([name, value]: readonly [string, unknown]): string =>
  `const ${name} = ${typeof value === "function" ? String(value) : JSON.stringify(value)}`

/** The script that declares the page's parts and some more, and then runs the statement `start`. */
export const scriptOf = (more: ReadonlyArray<object>, start: string): string =>
  `"use strict"
${[...parts, ...more].flatMap((part) => Object.entries(part)).map(declared).join("\n")}
${start}
`
