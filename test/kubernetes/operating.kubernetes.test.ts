/** The section "Kubernetes" of docs/operating.md, followed against a real API server and its controllers, with real nodes. */
import { expect, it } from "vitest"
import { temporaryDirectory } from "../cli/program.ts"
import { commandsOf } from "../manual/page.ts"
import { eventually, startControlPlane } from "./ControlPlane.ts"
import { Kubelet } from "./Kubelet.ts"
import { Machine } from "./Machine.ts"

const three = ["synod-0", "synod-1", "synod-2"]

it(
  "the manifest founds a restricted cluster, updates it with a majority, grows, shrinks, splits and goes",
  async () => {
    const [shell, machine] = await Promise.all([startControlPlane(), Machine.make()])
    const kubelet = new Kubelet(shell, machine)
    const run = async (line: string) => {
      const [, pod, inside = ""] = /^kubectl exec (\S+) -- (.*)/.exec(line) ?? []
      const output = await (pod ? machine.exec(pod, kubelet.pods.get(pod)!.container, inside) : shell(line))
      expect(output, output.err).toMatchObject({ code: 0, err: expect.not.stringContaining("Warning") })
      return output.out
    }
    const [secret, scaleUp, add, remove, scaleDown, deleteClaim, copy, apply, split] = commandsOf(
      "docs/operating.md#kubernetes",
    )
    const ready = () => eventually(() => kubelet.sync())
    const uids = () => three.map((name) => kubelet.pods.get(name)?.uid)

    await run("kubectl create namespace shop")
    await run(
      "kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted pod-security.kubernetes.io/warn=restricted",
    )
    await run(secret!)
    await run("kubectl apply --validate=strict -f docs/kubernetes.yaml")
    await ready().toEqual(three)
    await run("kubectl exec synod-0 -- synod kv put colour green")

    // While a pod is down, an update takes no other one.
    kubelet.broken.add("synod-0")
    await ready().toEqual(["synod-1", "synod-2"])
    await eventually(() => run("kubectl get statefulset synod -o jsonpath={.status.readyReplicas}")).toBe("2")
    const before = uids()
    await run("sed 's/value: new/value: replaced/' docs/kubernetes.yaml | kubectl apply -f -")
    await eventually(() => run("kubectl get events")).toContain("Another node of Synod is not ready")
    await kubelet.sync()
    expect(uids()).toEqual(before)

    // Once that pod is back, the update replaces them all, one at a time.
    kubelet.broken.clear()
    kubelet.fewestReady = Infinity
    await eventually(async () => [await kubelet.sync(), uids().filter((uid) => before.includes(uid))]).toEqual([
      three,
      [],
    ])
    expect(kubelet.fewestReady).toBe(2)

    // The second round uses the name of a removed member again.
    for (const _ of [1, 2]) {
      await run(scaleUp!)
      await eventually(async () => (await kubelet.sync(), kubelet.pods.size)).toBe(4)
      await run(add!)
      await ready().toEqual([...three, "synod-3"])
      await run(remove!)
      await run(scaleDown!)
      await eventually(async () => (await kubelet.sync(), kubelet.pods.size)).toBe(3)
      await run(deleteClaim!)
      machine.loseVolume("synod-3")
    }
    expect(await run("kubectl exec synod-1 -- synod kv get colour")).toBe("green")

    // The policy does not keep a cluster from being stopped, or from being deleted.
    await run("kubectl scale statefulset synod --replicas 0")
    await ready().toEqual([])
    await run("kubectl scale statefulset synod --replicas 3")
    await ready().toEqual(three)
    expect(await run("kubectl exec synod-2 -- synod kv get colour")).toBe("green")

    // A second partition has a policy of its own.
    const others = ["synod-p1-0", "synod-p1-1", "synod-p1-2"]
    const directory = temporaryDirectory()
    await run(`sed 's/value: new/value: replaced/' docs/kubernetes.yaml > ${directory}/kubernetes.yaml`)
    await run(`cd ${directory} && ${copy} && ${apply} --validate=strict`)
    await ready().toEqual([...three, ...others])
    expect(await run(split!)).toContain("Partition 1 owns the buckets 128 to 255")
    expect(await run("kubectl exec synod-p1-2 -- synod kv get colour")).toBe("green")
    kubelet.broken.add("synod-p1-0")
    await ready().toEqual([...three, ...others.slice(1)])
    await eventually(async () => (await shell("kubectl delete pod synod-p1-1 --dry-run=server")).err).toContain(
      "must stay",
    )
    await run("kubectl delete pod synod-1 --dry-run=server")

    await run("kubectl delete statefulset synod synod-p1")
    await ready().toEqual([])
  },
  900_000,
)
