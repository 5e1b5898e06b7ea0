/** What runs each command line of README and docs, or why no test can. */
export const runners: ReadonlyArray<readonly [line: RegExp, runner: string]> = [
  [/^synod (tables|rows)\b/, "test/cli/rows.test.ts"],
  [/^deno run -A \S+\.ts preflight/, "test/cli/deploy.system.test.ts"],
  [/^deno (run|test) -A (theatre|visit|follow|service\.test)\.ts\b/, "test/manual/first-service.system.test.ts"],
  [
    /^(synod (start --protocol pbft|keys|kv (put|get) colour)|export SYNOD_KEYS)\b/,
    "test/manual/byzantine.system.test.ts",
  ],
  [/^(export SYNOD_|.*deno run -A examples\/effect\/|curl localhost:300)/, "test/effect/examples.system.test.ts"],
  [/^synod (workflows|queues)\b/, "test/effect/examples.system.test.ts"],
  [
    /^(synod (start --cluster|transactions)|deno run -A examples\/two-stores)\b/,
    "test/manual/transactions.system.test.ts",
  ],
  [/^deno run examples\//, "test/examples.system.test.ts"],
  [/^(synod explore|deno run -N) .* --serve$/, "test/cli/stepping.system.test.ts"],
  [/^(synod|deno run -A main\.ts) explore\b/, "test/cli/explore.test.ts"],
  [/^deno task synod /, "test/manual/readme.test.ts"],
  [/^((npx -y deno@[\d.]+|deno) task start$|curl .*localhost:7201)/, "test/manual/http.system.test.ts"],
  [
    /^(synod (serve|backup|restore)|systemctl|deno install|set -a;|curl --header) /,
    "test/manual/operating.system.test.ts",
  ],
  [/^synod start --protocol primary-backup\b/, "test/cli/protocols.system.test.ts"],
  [/^synod (members|protocol)\b/, "test/manual/members.system.test.ts"],
  [/^(deno task certificates|cat new\/authority\.pem) /, "test/cli/tls.system.test.ts"],
  [/^synod compare\b/, "test/cli/compare.test.ts"],
  [/^OTEL_\w+=/, "test/serve/observability/openTelemetry.test.ts"],
  [/^kubectl /, "needs Kubernetes; test/cli/kubernetes.system.test.ts starts the pods of the manifest"],
  [/^npm i -g /, "changes the machine"],
  [/^(npx -y deno@[\d.]+|deno) task (test|ok)\b/, "is this very run"],
  [/^npx -y deno@[\d.]+ task bench$/, "test/bench/command.test.ts"],
  [
    /^(npx -y deno@[\d.]+ task pack$|npm (install \.\/|pkg set)|npx (--package \S+ )?synod|node theatre\.ts start)/,
    "test/package.system.test.ts",
  ],
  [/^npm install git\+ssh:/, "needs a repository on another machine"],
]
