/**
 * The internal sizes of a day, and values that straddle them.
 *
 * @module
 */
import { Struct } from "effect"
import { knobs } from "../../internal/knobs.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import { Decided, Snapshotted } from "../../protocols/log/events.ts"
import { toPart } from "../../replicated/machine/log/Chain.ts"
import { is } from "../../role/Message.ts"
import type { Dice } from "../faults/Dice.ts"
import type { Knobs } from "../simulation/Knobs.ts"

const usual = { ...knobs }
const names = Struct.keys(knobs)
/** A small outbox refuses calls, so only a day that expects that may have one. */
const drawable = names.filter((name) => name !== "outboxWeight")
const isLength = (name: keyof Knobs): boolean => /length/i.test(name)

/** Each part takes a message or a slot. With shorter ones, no cluster could keep up with its clients. */
const floors: Knobs = {
  maxChunkLength: 256,
  writeSetPartLength: 128,
  imagePartLength: 64,
  checkpointPartLength: 32,
  splitPageLength: 128,
  maxLetterLength: 64,
  // A reader looks a quarter of this ahead, and must see both brackets of an empty list.
  windowLength: 8,
}

const maxLength = 1024

/** Lowers none, some or all of the knobs. It lowers the `favoured` ones on most days. */
export const drawKnobs = (dice: Dice, favoured: ReadonlyArray<string> = []): Knobs => {
  const share = dice.oneOf(0, 0.2, 0.5, 1)
  const draw = (name: keyof Knobs) =>
    isLength(name) ? dice.spread(floors[name] ?? 4, maxLength) : dice.oneOf(1, 1, 2, 3, 7)
  const isLowered = (name: string) => dice.isDrawn(favoured.includes(name) ? 4 / 5 : share)
  return Object.fromEntries(drawable.filter(isLowered).map((name) => [name, draw(name)]))
}

/** Whether the running day has lowered any. */
export const areKnobsLowered = (): boolean => names.some((name) => knobs[name] < usual[name])

/** Pads a text to about the length of a lowered knob, if there is one. A cut may fall in an escape or a surrogate pair. */
export const straddling = (text: string, dice: Dice): string => {
  const lengths = names.filter(isLength).map((name) => knobs[name]).filter((length) => length < maxLength)
  return text.padEnd(dice.oneOf(0, ...lengths) + dice.oneOf(-1, 0, 1), dice.oneOf("x", 'é"\\😀\n')).toWellFormed()
}

/** Multiplies the drawn knobs, and keeps those that are still below the usual ones. */
export const scaled = (drawn: Knobs, scale: number): Knobs =>
  Object.fromEntries(names.flatMap((name) => {
    const value = scale * (drawn[name] ?? usual[name])
    return value < usual[name] ? [[name, value]] : []
  }))

/** The most that nodes can move in time if their knobs are as drawn. */
const [maxWriteSetLength, maxWriteSetParts, maxSnapshotParts] = [16_384, 32, 512]

/** Whether an event of a log shows too much data for knobs of this scale. */
export const outgrows = (event: unknown, scale: number): boolean => {
  if (is(Snapshotted, event)) return event.parts.length + (event.attachment?.parts ?? 0) > maxSnapshotParts
  // Other kinds of protocols have events of this name too.
  return is(Decided, event) && "commands" in event && event.commands.some((command) => {
    const parts = toPart(command)?.count ?? 1
    return parts > maxWriteSetParts || parts * JsonLength.of(command) > scale * maxWriteSetLength
  })
}
