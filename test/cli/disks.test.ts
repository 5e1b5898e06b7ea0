import { describe, expect, it } from "vitest"
import { Result } from "effect"
import { disksOf } from "../../src/cli/start.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { pbft } from "../../src/protocols/pbft/layer.ts"

const kindsOf = (...there: ReadonlyArray<boolean>) => kindsIn(true, there)

const kindsIn = (isBegun: boolean, there: ReadonlyArray<boolean>) => {
  const isThere = new Map(there.map((isThere, index) => [NodeId.make("abcde".charAt(index)), isThere]))
  const disks = disksOf(".synod", isThere, isBegun, { disksThatMayBeLost: () => 1 })
  return Result.isSuccess(disks) ? [...disks.success.values()] : disks.failure.message
}

describe("The disks of a cluster of synod start", () => {
  it("are all new, or all existing", () => {
    expect(kindsOf(false, false, false)).toEqual(["new", "new", "new"])
    expect(kindsOf(true, true, true)).toEqual(["existing", "existing", "existing"])
  })

  it("a node without its disk counts as replaced, not as new, because it has forgotten what it promised", () => {
    expect(kindsOf(true, false, true)).toEqual(["existing", "replaced", "existing"])
  })

  it("are new if the first start did not create them", () => {
    expect(kindsIn(false, [true, false, false])).toEqual(["existing", "new", "new"])
    expect(kindsIn(false, [true, true, false])).toEqual(["existing", "existing", "new"])
  })

  it("if more than one disk is missing, no node starts, and the error says what to do", () => {
    const problem = /^the disks of b, c are not in "\.synod".+put them back, restore a backup/
    expect(kindsOf(true, false, false)).toMatch(problem)
  })

  it("if nodes may lie, one of four may have lost its disk, and no error advises a restore", () => {
    const lost = (...gone: ReadonlyArray<string>) =>
      disksOf(".synod", new Map([..."abcd"].map((node) => [NodeId.make(node), !gone.includes(node)])), true, pbft)
    expect([...Result.getOrThrow(lost("b")).values()]).toEqual(["existing", "replaced", "existing", "existing"])
    expect(Result.getOrThrow(Result.flip(lost("b", "c"))).message).toMatch(/put them back, or remove/)
  })

  it("three nodes do not become five, because two new nodes and one old could outvote the other two", () => {
    expect(kindsOf(true, true, true, false, false)).toMatch(/^the disks of d, e are not in/)
  })
})
