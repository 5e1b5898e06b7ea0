/**
 * Encodes a state at once, except for the rows of its large tables. Those never change, so they can wait until their
 * text is written.
 *
 * @module
 */
import { Iterable, Schema, type SchemaAST } from "effect"
import { TableValue } from "../../../model/table/value.ts"
import * as Edge from "../../../runtime/Edge.ts"
import { isMutable } from "../codec/Codecs.ts"
import { itemsAtOnce, itemsOf, LazyJson, listed, piecesOf } from "../snapshot/JsonWriter.ts"
import { replaceTables } from "./replaceTables.ts"

/** How many rows one value may encode at once. */
const rowsAtOnce = 1024

type Encode = (value: unknown) => unknown

/** Encodes the states of one Schema. */
export class StateWriter {
  /** How many more rows the present value may encode, and whether it has left any for later. */
  private left = 0
  private isLazy = false
  private readonly ast: SchemaAST.AST
  private encodeState: Encode | undefined
  private readonly replaced = replaceTables(({ row }, rows) => {
    let encode: Encode | undefined
    const canWait = !isMutable(row)
    return (table) => this.ofTable(table, encode ??= this.encoderOf(rows), canWait)
  })

  constructor({ ast }: Schema.Constraint) {
    this.ast = ast
  }

  /** The JSON of a state, which may be lazy. Throws if the state does not match its Schema, now or while it is written. */
  encode(state: unknown): unknown {
    const { isLazy, json } = this.encoded(this.encodeState ??= this.encoderOf(this.ast), state)
    return isLazy ? new LazyJson(() => piecesOf(json, Infinity)) : json
  }

  private encoderOf(ast: SchemaAST.AST): Encode {
    return Edge.make(Schema.make<Schema.Codec<unknown, unknown>>(this.replaced(ast)), { disableChecks: true }).encode
  }

  private encoded(encode: Encode, value: unknown): { readonly json: unknown; readonly isLazy: boolean } {
    this.left = rowsAtOnce
    this.isLazy = false
    const json = encode(value)
    return { json, isLazy: this.isLazy }
  }

  private ofTable(table: unknown, encodeRows: Encode, canWait: boolean): unknown {
    if (!(table instanceof TableValue)) throw new Error("the Schema of a table has let another value through")
    if (canWait && table.size > this.left) {
      this.isLazy = true
      return new LazyJson(() => listed("[", this.chunksOf(table, encodeRows), "]"))
    }
    this.left -= table.size
    return encodeRows(Array.from(table))
  }

  private chunksOf(table: TableValue, encodeRows: Encode): Iterable<Iterable<string>> {
    return Iterable.flatMap(Iterable.chunksOf(table, itemsAtOnce), (rows): Iterable<Iterable<string>> => {
      const { isLazy, json } = this.encoded(encodeRows, rows)
      if (!Array.isArray(json)) throw new Error("the rows of a table were not encoded as an array")
      return isLazy ? json.map((row) => piecesOf(row, Infinity)) : [[itemsOf(json)]]
    })
  }
}
