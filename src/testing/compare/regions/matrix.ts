/**
 * Reads a table with regions across and down, or one triangle of it.
 *
 * @module
 */
import { Predicate, Result } from "effect"
import { at } from "../at.ts"
import { maxHeaderRow } from "../limits.ts"
import { isBlank, isFigure, isWord } from "./figures.ts"
import { packed } from "./grids.ts"
import {
  type Cell,
  cureOfStray,
  distinct,
  type Grid,
  type Line,
  markOf,
  placeOf,
  type Problems,
  sameIn,
  type Table,
} from "./Table.ts"

interface Row {
  /** The first cell. It is missing if the row begins further right than the others. */
  readonly name: Cell | undefined
  readonly cells: ReadonlyArray<Cell>
}

/** A table with regions across and down. */
interface Sheet {
  /** The cells above the header, and its corner. */
  readonly title: ReadonlyArray<Cell>
  /** Each name has the column of its figures. */
  readonly header: ReadonlyArray<Cell>
  readonly rows: ReadonlyArray<Row>
}

/** A line that may be the header. */
export interface Candidate {
  readonly grid: Grid
  readonly above: ReadonlyArray<Line>
  readonly line: Line
  readonly below: ReadonlyArray<Line>
  /** At least 1 if it repeats the name of a row. */
  readonly score: number
}

const namesOfRows = (lines: ReadonlyArray<Line>): ReadonlySet<string> => new Set(lines.map(([first]) => first.key))

/** The header repeats the names of the rows below it. Failing that, it is the line just above the first figures. */
export const candidatesIn = (grid: Grid): ReadonlyArray<Candidate> => {
  const { lines } = grid
  const hasFigures = ([, ...rest]: Line) => rest.some(({ text }) => isFigure(text))
  const beforeFigures = lines.findIndex(hasFigures) - 1
  return lines.slice(0, maxHeaderRow).flatMap((line, index) => {
    const below = lines.slice(index + 1)
    const names = namesOfRows(below)
    const repeated = line.filter((cell) => cell.column > 0 && names.has(cell.key)).length
    const score = repeated + (index === beforeFigures ? 0.5 : 0)
    // In a symmetric table without names, a row of figures repeats the first column too.
    const hasWords = line.some(({ column, text }) => column > 0 && isWord(text))
    return score > 0 && hasWords ? [{ grid, above: lines.slice(0, index), line, below, score }] : []
  })
}

/** A line of one or two cells that names no region and has no figure. */
const isRemark = (header: Line) => ([first, ...rest]: Line): boolean =>
  rest.length < 2 && !isFigure(first.text) && !rest.some(({ text }) => isFigure(text) || isBlank(text)) &&
  header.every((cell) => cell.key !== first.key)

/** Removes each column that has words but no digits and no row, if every row has another column. */
const withoutRemarks = (sheet: Sheet): Sheet => {
  const { header, rows } = sheet
  const down = new Set(rows.flatMap(({ name }) => name === undefined ? [] : [name.key]))
  if (!down.isSubsetOf(new Set(header.map(({ key }) => key)))) return sheet
  const remarks = header.filter((name) => {
    const cells = rows.flatMap(({ cells }) => cells).filter(({ column, text }) =>
      column === name.column && !isBlank(text)
    )
    return !down.has(name.key) && cells.length > 0 && !cells.some(({ text }) => /\d/.test(text))
  })
  const isKept = ({ column }: Cell) => remarks.every((remark) => remark.column !== column)
  return {
    ...sheet,
    header: header.filter(isKept),
    rows: rows.map(({ cells, name }) => ({ name, cells: cells.filter(isKept) })),
  }
}

const sheetOf = ({ above, below, line }: Candidate): Sheet => {
  const lines = below.filter(Predicate.not(isRemark(line)))
  const edge = lines.reduce((least, [{ column }]) => Math.min(least, column), Infinity)
  // Some programs leave out the corner, so that the header begins above the names of the rows.
  const lacksCorner = line[0].column === edge && namesOfRows(lines).has(line[0].key)
  const cells = lacksCorner ? line.map((cell) => ({ ...cell, column: cell.column + 1 })) : line
  return {
    title: [...above.flat(), ...cells.filter(({ column }) => column <= edge)],
    header: cells.filter(({ column }) => column > edge),
    rows: lines.map((line) =>
      line[0].column === edge ? { name: line[0], cells: line.slice(1) } : { name: undefined, cells: line }
    ),
  }
}

/** Which cells of a row are filled, by their distance from the diagonal: all, all but the diagonal, or a triangle. */
const shapes: ReadonlyArray<(distance: number) => boolean> = [
  () => true,
  (distance) => distance !== 0,
  (distance) => distance >= 0,
  (distance) => distance > 0,
  (distance) => distance <= 0,
  (distance) => distance < 0,
]

/** White space does not show which cells are empty. So the lengths of all rows must fit one shape. */
const spacedSheetOf = ({ above, below, line }: Candidate): Sheet | undefined => {
  const lines = below.filter(([name, ...cells]) => sameIn(line, name) || cells.some(({ text }) => isFigure(text)))
  const firstRegion = line.findIndex(({ key }) => namesOfRows(lines).has(key))
  const corners = firstRegion === 0 ? [0] : line[0].column > 0 ? [0, 1] : [Math.max(1, firstRegion), 1, 0]
  for (const corner of corners) {
    const header = packed(line, 1 - corner).slice(corner)
    for (const isFilled of shapes) {
      const filled = lines.map(([name]) => {
        const own = sameIn(header, name)
        return header.filter(({ column }) => own === undefined || isFilled(column - own.column))
      })
      if (lines.some(({ length }, row) => length - 1 !== at(filled, row).length)) continue
      const rows = lines.map(([name, ...cells], row) => ({
        name: { ...name, column: 0 },
        cells: cells.map((cell, index) => ({ ...cell, column: at(at(filled, row), index).column })),
      }))
      return { title: [...above.flat(), ...line.slice(0, corner)], header, rows }
    }
  }
}

const rowNames = ({ rows }: Sheet): ReadonlyArray<Cell> => rows.flatMap(({ name }) => name ?? [])

function* problemsOfLayout(sheet: Sheet, grid: Grid): Generator<string> {
  const { header, rows } = sheet
  for (const names of [header, rowNames(sheet)]) {
    for (const [first, second] of Map.groupBy(names, ({ key }) => key).values()) {
      if (first === undefined || second === undefined) continue
      yield `${placeOf(second)}: "${second.text}" is named twice, first in ${placeOf(first)}. Remove or rename one`
    }
  }
  for (const { cells, name } of rows) {
    if (name === undefined || (isFigure(name.text) && header.every((cell) => cell.key !== name.key))) {
      yield `row ${(name ?? at(cells, 0)).row + 1} names no region. Name it in its first cell, or remove the row`
    }
    const stray = cells.find(({ column, text }) => !isBlank(text) && header.every((name) => name.column !== column))
    if (stray !== undefined) yield `${placeOf(stray)}: "${stray.text}" stands under no region. ${cureOfStray(grid)}`
  }
}

/** The table under a header. */
export const matrixOf = (candidate: Candidate): Result.Result<Table, Problems> => {
  const { grid, line } = candidate
  const found = grid.delimiter === " " ? spacedSheetOf(candidate) : sheetOf(candidate)
  if (found === undefined) {
    const row = line[0].row + 1
    return Result.fail([
      `the rows below row ${row} do not have one cell per region, and are no triangle. Write - in each empty ` +
      "cell, and put quotes around names with spaces",
    ])
  }
  const sheet = withoutRemarks(found)
  const problems = [...problemsOfLayout(sheet, grid)]
  if (problems.length > 0) return Result.fail(problems)
  const [down, across] = [rowNames(sheet), sheet.header]
  // A triangle may lack its empty row and its empty column. So the first region is the one that the other side lacks.
  const isUpper = down.slice(0, 1).some((first) => sameIn(across, first) === undefined)
  return Result.succeed({
    title: sheet.title,
    regions: distinct(isUpper ? [...down, ...across] : [...across, ...down]),
    entries: sheet.rows.flatMap(({ cells }, row) =>
      cells.filter(({ text }) => !isBlank(text)).map((cell) => ({
        from: at(down, row),
        to: at(across, across.findIndex(({ column }) => column === cell.column)),
        cell,
      }))
    ),
    mark: markOf(grid),
    sides: { down, across },
  })
}

/** Only the first and the last region of a triangle may lack a side. Any other is a sum, a remark or a misspelling. */
export function* problemsOfNames({ entries, regions, sides }: Table): Generator<string> {
  if (sides === undefined) return
  const indexOf = (cell: Cell) => regions.findIndex(({ key }) => key === cell.key)
  const halves = new Set(entries.map(({ from, to }) => Math.sign(indexOf(from) - indexOf(to))))
  const isTriangle = !(halves.has(1) && halves.has(-1))
  for (const region of isTriangle ? regions.slice(1, -1) : regions) {
    const [row, column] = [sameIn(sides.down, region), sameIn(sides.across, region)]
    if (row !== undefined && column !== undefined) continue
    const [has, lacks] = row === undefined ? ["column", "row"] : ["row", "column"]
    const cure = `Spell it the same in both, or remove the ${has}`
    yield `${placeOf(region)}: "${region.text}" has a ${has} but no ${lacks}. ${cure}`
  }
}
