/**
 * The name of a node: 1 to 64 letters, digits, `.`, `_` or `-`, unique in its configuration.
 *
 * @module
 */
import { type Brand, Schema } from "effect"
import { maxNodeIdLength } from "./limits.ts"

/** A node's name. Names compare as strings, which breaks ties between ballots. */
export type NodeId = string & Brand.Brand<"NodeId">

/** Decodes and checks a node's name. `NodeId.make("a b")` throws, since a name has no spaces. */
export const NodeId: Schema.brand<Schema.String, "NodeId"> = Schema.String
  .check(Schema.isPattern(new RegExp(`^[A-Za-z0-9._-]{1,${maxNodeIdLength}}$`), {
    expected: `a node id: 1 to ${maxNodeIdLength} letters, digits, '.', '_' or '-'`,
  }))
  .pipe(Schema.brand("NodeId"))
