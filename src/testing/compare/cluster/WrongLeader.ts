/**
 * The error of a group whose leader is not in the chosen place.
 *
 * @module
 */
import { Schema } from "effect"
import type { TaggedErrorClass } from "../../../internal/TaggedError.ts"

const WrongLeaderBase: TaggedErrorClass<WrongLeader, "WrongLeader", {
  readonly found: Schema.String
  readonly chosen: Schema.String
}> = Schema.TaggedError<WrongLeader>()("WrongLeader", { found: Schema.String, chosen: Schema.String })

/** Another member leads than the chosen one. */
export class WrongLeader extends WrongLeaderBase {
  override get message(): string {
    return `${this.found} leads, and not ${this.chosen}: correct its claim firstLeader`
  }
}
