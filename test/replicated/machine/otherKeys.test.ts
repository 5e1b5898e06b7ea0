/** Rows to which a program gives another key than they are stored under. No verdict may depend on which rows a sample meets. */
import { describe, expect, it } from "@effect/vitest"
import { Option, Record, Schema } from "effect"
import { Migration, Table } from "@synod/synod"
import { isNote } from "../../../src/model/table/Definition.ts"
import { definedBy } from "../../../src/model/table/schema.ts"
import { Deployed } from "../Deployed.ts"

const User = Schema.Struct({ email: Schema.String })
const Users = Table.schema(User, { key: "email" })
const Lowered = Table.schema(User, { key: ({ email }) => email.toLowerCase() })
const lower = Migration.rows("lower", {
  table: "state",
  from: User,
  to: User,
  convert: ({ email }) => ({ email: email.toLowerCase() }),
})

/** A sample takes every second row of these, so it misses the first. */
const many = ["Ann", ...Array.from({ length: 300 }, (_, at) => `user${at}`)]
const few = ["Ann", "user0"]

type Service = Deployed<typeof Users.Type>

const filled = (emails: ReadonlyArray<string>, schema = Users): Service =>
  new Deployed(schema, Table.empty(schema)).do(Table.setMany(emails.map((email) => ({ email }))))

const start = (service: Service, schema: typeof Users, ...steps: Array<Migration.Migration>): Service =>
  service.deploy(schema, Table.empty(schema), steps)

/** Afterwards a sample meets Ann. */
const shift = (service: Service): Service => service.do((all) => Table.set(all, { email: "0" }))

const expectOnlyAnnRefused = (service: Service): void => {
  expect(service.look((all) => Table.get(all, "user0"))).toEqual(Option.some({ email: "user0" }))
  expect(() => service.look((all) => Table.get(all, "Ann"))).toThrow(
    /cannot read a stored row.*would have the key "ann"/,
  )
}

/** A table of an earlier release, which has no note of its key. */
const ofEarlierRelease = (emails: ReadonlyArray<string>): Service => {
  const Earlier = Table.schema(User, { key: "email" })
  const { header } = definedBy(Earlier)
  Object.assign(header, { built: Record.filter(header.built, (_, entry) => !isNote(entry)) })
  return filled(emails, Earlier)
}

/** The text of its key is the same for every helper. */
const keyedBy = (helper: (email: string) => string) => Table.schema(User, { key: ({ email }) => helper(email) })

describe("A version that has served still serves after a restart, and refuses only the row", () => {
  it.each([["this", filled], ["an earlier", ofEarlierRelease]])(
    "that a step gives another key, in data of %s release",
    (_, fill) => {
      const migrated = start(fill(many), Users, lower)
      migrated.settle()
      expectOnlyAnnRefused(start(shift(migrated), Users, lower))
    },
  )

  it("that a step gives another key, if no other row is left", () => {
    const migrated = start(filled(few), Users, lower)
    migrated.settle()
    const restarted = start(migrated.do((all) => Table.remove(all, "user0")), Users, lower)
    expectOnlyAnnRefused(restarted.do((all) => Table.set(all, { email: "user0" })))
  })

  it("that its new key function gives another key", () => {
    const changed = start(filled(many), Lowered)
    changed.settle()
    expectOnlyAnnRefused(start(shift(changed), Lowered))
  })

  it("that its new key function gives another key, while an index is still being built", () => {
    const Indexed = Table.schema(User, { key: ({ email }) => email.toLowerCase(), indexes: { email: "email" } })
    const more = Array.from({ length: 1000 }, (_, at) => `x${at}`)
    const changed = filled([...many, ...more]).deploy(Indexed, Table.empty(Indexed))
    changed.bench.apply()
    changed.do(Table.setMany(["0", "1", "2", "3", "4"].map((email) => ({ email }))))
    expectOnlyAnnRefused(changed.deploy(Lowered, Table.empty(Lowered)))
  })

  it("that a new helper of its key function gives another key", () => {
    const Changed = keyedBy((email) => email.toLowerCase())
    const changed = start(filled(many, keyedBy((email) => email)), Changed)
    expectOnlyAnnRefused(start(shift(changed), Changed))
  })
})

it("a step that gives one row another key begins, in a small table as in a large one", () => {
  const migrated = start(filled(few), Users, lower)
  migrated.settle()
  expectOnlyAnnRefused(migrated)
})

describe("A version is refused, and the one before still serves,", () => {
  const expectRefused = (service: Service, schema: typeof Users, ...steps: Array<Migration.Migration>): void => {
    const changed = start(service, schema, ...steps)
    expect(() => changed.do((same) => same)).toThrow(/Unavailable: .*would have the key/)
    expect(start(changed, Users).look((all) => Table.get(all, "Ann"))).toEqual(Option.some({ email: "Ann" }))
  }

  it("if its new key function changes some keys", () => {
    expectRefused(filled(few), Lowered)
    expectRefused(ofEarlierRelease(few), Lowered)
  })

  it("if a step comes with that function", () => {
    expectRefused(
      filled(few),
      Lowered,
      Migration.rows("same", { table: "state", from: User, to: User, convert: (row) => row }),
    )
  })

  it("if a step changes all keys", () => expectRefused(filled(["Ann", "Bob"]), Users, lower))

  it.each([[many], [["Ann", "Bob", "user0"]]])(
    "if a new helper of its key function changes most keys (%#)",
    (emails) => {
      expectRefused(
        filled(emails, keyedBy((email) => email)),
        keyedBy((email) => email === "user0" ? email : `${email}!`),
      )
    },
  )
})
