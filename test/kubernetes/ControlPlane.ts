/** A real API server of Kubernetes with its controllers, on loopback. It has no scheduler and no kubelet. */
import { spawn } from "node:child_process"
import { generateKeyPairSync, randomUUID } from "node:crypto"
import { writeFileSync } from "node:fs"
import process from "node:process"
import { expect, onTestFinished } from "vitest"
import { execute, freePorts, type Output, temporaryDirectory } from "../cli/program.ts"

/** Waits until something holds. Controllers tell nobody when they have acted. */
export const eventually = (read: () => unknown) => expect.poll(read, { interval: 200, timeout: 180_000 })

const keep = (program: string, flags: Record<string, string | number>): void => {
  const child = spawn(program, Object.entries(flags).map(([name, value]) => `--${name}=${value}`), { stdio: "ignore" })
  child.once("error", (cause) => {
    throw new Error(`this test needs ${program} on the PATH: see CONTRIBUTING.md`, { cause })
  })
  onTestFinished(() => void child.kill("SIGKILL"))
}

/** Runs a command line whose `kubectl` talks to the control plane. */
export type Shell = (line: string) => Promise<Output>

export const startControlPlane = async (): Promise<Shell> => {
  const [directory, port, token] = [temporaryDirectory(), freePorts(), randomUUID()]
  const [clients, peers, api] = [
    `http://127.0.0.1:${port}`,
    `http://127.0.0.1:${port + 1}`,
    `https://127.0.0.1:${port + 2}`,
  ]
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 })
  writeFileSync(`${directory}/key`, privateKey.export({ type: "pkcs1", format: "pem" }))
  writeFileSync(`${directory}/tokens`, `${token},admin,1,system:masters\n`)
  const config = {
    apiVersion: "v1",
    kind: "Config",
    "current-context": "test",
    contexts: [{ name: "test", context: { cluster: "test", user: "admin", namespace: "shop" } }],
    users: [{ name: "admin", user: { token } }],
    clusters: [{ name: "test", cluster: { server: api, "certificate-authority": `${directory}/apiserver.crt` } }],
  }
  writeFileSync(`${directory}/config`, JSON.stringify(config))
  const env = { ...process.env, KUBECONFIG: `${directory}/config`, KUBECACHEDIR: `${directory}/cache` }
  const shell: Shell = (line) => execute("sh", ["-c", line], { env })

  keep("etcd", {
    "data-dir": `${directory}/etcd`,
    "listen-client-urls": clients,
    "advertise-client-urls": clients,
    "listen-peer-urls": peers,
    "initial-advertise-peer-urls": peers,
    "initial-cluster": `default=${peers}`,
  })
  keep("kube-apiserver", {
    "etcd-servers": clients,
    "bind-address": "127.0.0.1",
    "advertise-address": "127.0.0.1",
    "secure-port": port + 2,
    "endpoint-reconciler-type": "none",
    "cert-dir": directory,
    "token-auth-file": `${directory}/tokens`,
    "service-cluster-ip-range": "10.0.0.0/24",
    "service-account-key-file": `${directory}/key`,
    "service-account-signing-key-file": `${directory}/key`,
    "service-account-issuer": api,
  })
  await eventually(() => shell("kubectl get --raw /readyz")).toMatchObject({ code: 0 })
  keep("kube-controller-manager", {
    kubeconfig: `${directory}/config`,
    "secure-port": 0,
    "leader-elect": "false",
    controllers: "statefulset,disruption,serviceaccount,garbagecollector,pvc-protection",
  })
  return shell
}
