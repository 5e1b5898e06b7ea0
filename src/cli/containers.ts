/**
 * The files with which a new project runs in containers.
 *
 * @module
 */
import { randomBytes } from "node:crypto"
import { posix } from "node:path"
import { heapFlags, nodeVariables } from "../internal/program.ts"

/** What differs between the images for Node and for Deno. */
export interface Image {
  readonly base: string
  /** The id of the base image's ordinary user. Kubernetes cannot tell by a name that it is not root. */
  readonly user: number
  /** The instructions that install the project. */
  readonly install: string
  /** The commands that run a module, and a line of code. */
  readonly run: ReadonlyArray<string>
  readonly evaluate: ReadonlyArray<string>
  /** Compose's setting `build`. */
  readonly build: string
  /** The stages of the Dockerfile that come before the image's own. */
  readonly stages?: string
  /** The program's own variables, which Compose requires and passes on from `.env`. */
  readonly variables?: ReadonlyArray<string>
}

const workdir = "/srv/synod/project"

/** The image of a project that installs the tarball. */
export const onNode: Image = {
  base: "node:26-slim",
  user: 1000,
  install: `COPY --chown=node package*.json *.tgz ./
RUN if [ -e package-lock.json ]; then npm ci --omit=dev --no-audit --no-fund; \\
  else npm install --omit=dev --no-audit --no-fund; fi
COPY --chown=node . .
# The heap takes three quarters of the container's memory.
ENV NODE_OPTIONS=--max-old-space-size-percentage=75`,
  run: ["node", ...heapFlags],
  evaluate: ["node", "--input-type=module", "--eval"],
  build: ".",
}

/** The image of such a project with a page. A stage of its own builds the page, so its tools stay out of the image. */
export const onNodeWithPage: Image = {
  ...onNode,
  stages: `FROM ${onNode.base} AS page
WORKDIR /page
COPY package*.json *.tgz ./
RUN if [ -e package-lock.json ]; then npm ci --no-audit --no-fund; else npm install --no-audit --no-fund; fi
COPY . .
RUN npm run build

`,
  install: `${onNode.install}
COPY --from=page --chown=node /page/dist dist`,
}

const list = (words: ReadonlyArray<string>): string => `[${words.map((word) => JSON.stringify(word)).join(", ")}]`

/** The image of a project that links the clone at this relative path. */
export const onDeno = (clone: string): Image => {
  const inClone = (name: string) => posix.join(workdir, clone, name)
  return {
    base: "denoland/deno:2.9.6",
    user: 1993,
    install: `# The context "synod" is the clone that deno.json links. Without Compose, pass it by --build-context.
COPY --from=synod deno.json deno.lock install.js package.json /tmp/synod/
COPY --from=synod examples/starter /tmp/synod/examples/starter
COPY --from=synod src /tmp/synod/src
RUN ${list(["deno", "run", "-A", "--no-config", "/tmp/synod/install.js", inClone(".")])}
COPY --chown=deno . .
RUN ${list(["deno", "cache", "main.ts", inClone("src/**/*.ts")])}
RUN chown -R deno . "$DENO_DIR"`,
    run: ["deno", "run", "-A"],
    evaluate: ["deno", "eval", "--no-config"],
    build: `{ context: ., additional_contexts: { synod: ${JSON.stringify(clone.replaceAll("$", "$$$$"))} } }`,
  }
}

/** Asks with TLS, and then without. The certificate need not name the loopback address, and the probe has no secret. */
const probe = "const ask = (scheme) => process.getBuiltinModule(scheme).get(scheme + '://127.0.0.1:7200/ready?vote', " +
  "{ rejectUnauthorized: false }, ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1)); " +
  "ask('https').on('error', () => ask('http'))"

const dockerfile = ({ base, evaluate, install, run, stages = "", user }: Image): string =>
  `${stages}FROM ${base}
WORKDIR ${workdir}
${install}

RUN printf '#!/bin/sh\\nexec ${run.join(" ")} ${workdir}/main.ts "$@"\\n' > /usr/local/bin/synod \\
  && chmod 755 /usr/local/bin/synod
RUN install -d -m 700 -o ${user} -g ${user} /data
USER ${user}:${user}
VOLUME /data
ENV SYNOD_DIRECTORY=/data/synod SYNOD_LISTEN=0.0.0.0
# These keep the process small.
ENV ${Object.entries(nodeVariables({})).map((variable) => variable.join("=")).join(" ")}
EXPOSE 7100 7200
# A node checks its whole disk before it serves.
HEALTHCHECK --interval=10s --timeout=5s --start-period=10m \\
  CMD ${list([...evaluate, probe])}
ENTRYPOINT ["synod"]
CMD ["serve"]
`

const nodes = ["a", "b", "c"]

/** Compose would take a volume named by one letter for a drive of Windows. */
const service = (node: string, index: number): string =>
  `  ${node}:
    <<: *node
    environment:
      <<: *settings
      SYNOD_NODE: ${node}
    ports: ["127.0.0.1:${7200 + index}:7200"]
    volumes: ["disk-${node}:/data"]
`

const required = (name: string): string => `  ${name}: \${${name}:?set it in .env, as README.md says}\n`

const compose = ({ build, run, variables = [] }: Image): string =>
  `# Three nodes on one machine. README.md says how to start them.
x-node: &node
  build: ${build}
  entrypoint: [sh, -c]
  command:
    - |
      disk="$$EMPTY_VOLUME"
      if [ -e "$$SYNOD_DIRECTORY/synod.db" ]; then disk=existing; fi
      exec ${run.join(" ")} main.ts serve --disk "$$disk"
  # As process 1, a node would miss a signal that comes while its program loads.
  init: true
  restart: unless-stopped
  stop_grace_period: 1m
  mem_limit: 2g
  ulimits: { nofile: 65536 }

x-settings: &settings
  # new for the first start, and replaced after the loss of a volume. Otherwise a node refuses an empty one.
  EMPTY_VOLUME: \${EMPTY_VOLUME:-existing}
  # A restored cluster has a new name, and its directory lies beside the old one.
  SYNOD_CLUSTER: \${SYNOD_CLUSTER:-synod}
  SYNOD_DIRECTORY: /data/\${SYNOD_CLUSTER:-synod}
  SYNOD_MEMBERS: ${nodes.map((node) => `${node}=${node}:7100:7200`).join()}
  SYNOD_SECRET: \${SYNOD_SECRET:?set it in .env, for example by openssl rand -hex 32}
  SYNOD_TOKEN: \${SYNOD_TOKEN:?set it in .env, for example by openssl rand -hex 32}
  SYNOD_OPERATOR_TOKEN: \${SYNOD_OPERATOR_TOKEN:?set it in .env, for example by openssl rand -hex 32}
${variables.map(required).join("")}
services:
${nodes.map(service).join("")}
volumes:
${nodes.map((node) => `  disk-${node}: {}\n`).join("")}`

/** The files that build the image and run three nodes of it, by their names. */
export const filesOf = (image: Image): { readonly [name: string]: string } => ({
  Dockerfile: dockerfile(image),
  "compose.yaml": compose(image),
})

/** The file `.env`, with a new secret and new tokens. */
export const makeSecrets = (): string =>
  ["SYNOD_SECRET", "SYNOD_TOKEN", "SYNOD_OPERATOR_TOKEN"].map((name) => `${name}=${randomBytes(32).toString("hex")}\n`)
    .join("")
