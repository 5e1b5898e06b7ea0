import { expect, it } from "vitest"
import { ClusterPin } from "../../src/client/ClusterPin.ts"

const cluster = (id: string | null, ...ancestors: Array<string>) => ({ name: "shop", id, ancestors })

const accepted = (pin: ClusterPin, ...clusters: Array<Parameters<ClusterPin["judge"]>[0]>) =>
  clusters.map((one) => pin.judge(one) === undefined)

it("a page keeps to its first cluster, and names a stranger of the same name", () => {
  const pin = new ClusterPin()
  expect(accepted(pin, cluster("1"), cluster("2"), cluster(null), undefined, cluster("1")))
    .toEqual([true, false, false, false, true])
  expect(pin.judge(cluster("2"))).toContain('belongs to cluster "shop" (2), not to cluster "shop" (1)')
})

it("a cluster without an id is known by its name until it has one", () => {
  const other = { ...cluster("2"), name: "other" }
  expect(accepted(new ClusterPin(), cluster(null), other, cluster("1"), cluster("2")))
    .toEqual([true, false, true, false])
})

it("a page follows two restores from one backup, and never goes back", () => {
  const [original, first, second] = [cluster("1"), cluster("2", "1"), cluster("3", "1")]
  expect(accepted(new ClusterPin(), original, first, original, second, first))
    .toEqual([true, true, false, true, false])
})

it("a partition must be the cluster that a hint names, and a later hint may name another", () => {
  const pin = new ClusterPin()
  pin.hinted = "1"
  expect(accepted(pin, cluster("2"), cluster("1"), cluster("2"))).toEqual([false, true, false])
  pin.hinted = "2"
  expect(accepted(pin, cluster("2"), cluster("1"))).toEqual([true, false])
})
