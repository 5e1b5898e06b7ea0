/**
 * The project of `init --template react`: an actor, sign-in, and a live page that Vite builds.
 *
 * @module
 */
import * as Containers from "../containers.ts"
import {
  block,
  checks,
  compilerOptions,
  forAgents,
  ignoreFiles,
  inContainers,
  installedManual,
  json,
  manifestOf,
  npmCommands,
  onBothRuntimes,
  type Project,
  start,
  type Task,
} from "./Project.ts"

/** Only the build of the page needs these. */
const tools = {
  "@types/react": "19.3.5",
  "@types/react-dom": "19.3.0",
  "@vitejs/plugin-react": "6.4.0",
  "oidc-client-ts": "3.5.0",
  react: "19.3.1",
  "react-dom": "19.3.1",
  vite: "8.4.6",
}

const tasksOf = (name: string): ReadonlyArray<Task> => [
  [
    "dev",
    "node main.ts dev -- vite",
    "deno run -A main.ts dev -- deno run -A npm:vite",
    "a node and Vite; open http://localhost:5173",
  ],
  ...checks,
  ["build", "vite build", "deno run -A npm:vite build", "the page, in dist"],
  start("three nodes that serve the built page; needs a provider"),
  ["image", `docker build --tag ${name} .`, `docker build --tag ${name} .`, "an image with the node and the page"],
]

const changing = `## Change it

You need not know Effect. A new feature takes three edits, and \`dev\` shows each at once:

1. Declare a procedure in \`server/contracts.ts\`.
2. Write its handler in \`server/handlers.ts\`.
3. Call it with \`useCall\`, or follow it with \`useLive\`, as \`page/TaskList.tsx\` does.

\`dev\` keeps its data in \`.synod\`. Add the path of any new route to \`vite.config.ts\`.
`

const signingIn = `## Sign-in

Under \`dev\`, a stand-in lets you sign in with any name. All other nodes refuse to start without an OpenID Connect provider:

1. At the provider, register a single-page application: a public client with the authorization code flow, PKCE and refresh tokens.
2. Allow the page's address, such as \`http://localhost:7200/\`, as its origin, and for redirects after signing in and out.
3. Set \`OIDC_ISSUER\` and \`OIDC_CLIENT_ID\` in \`.env\`. From then on \`dev\` uses the provider too, so also allow \`http://localhost:5173/\`.

The page sends the user's ID token. To use your provider's own library, change \`page/provider.ts\`.
Except on localhost, the page needs HTTPS. It talks to one address, so put a balancer in front of the nodes: see \`proxies.md\` in the manual.

No node starts without \`SYNOD_TOKEN\`. In a fresh checkout, which has no \`.env\`, make one for \`dev\`:
`

const variables = `# Your OpenID Connect provider: see README.md. Until these are set, only dev runs.
OIDC_ISSUER=
OIDC_CLIENT_ID=
`

const image: Containers.Image = {
  ...Containers.onNodeWithPage,
  variables: ["OIDC_ISSUER", "OIDC_CLIENT_ID"],
}

/** A project for Node and for Deno. Vite cannot follow Deno's link to a clone, so it always has the tarball. */
export const withReact = (name: string): Project => {
  const tasks = tasksOf(name)
  const readme = [
    `# ${name}\n`,
    "A live React page on replicated actors, with sign-in, made with Synod.\n",
    ...onBothRuntimes(tasks),
    changing,
    signingIn,
    block('echo "SYNOD_TOKEN=$(openssl rand -hex 32)" >> .env'),
    ...inContainers(image.run.join(" "), ["curl http://localhost:7200", "the page, which every node serves"]),
  ]
  return {
    example: "starter-react",
    hasTarball: true,
    variables,
    commands: npmCommands(tasks),
    files: {
      "package.json": manifestOf(name, tasks, tools),
      "tsconfig.json": json({ compilerOptions: { ...compilerOptions, lib: ["esnext", "dom"], jsx: "react-jsx" } }),
      "README.md": readme.join("\n"),
      "AGENTS.md": `${
        forAgents(installedManual)
      }- The page imports only types from \`server\`, and no Effect. Read \`react.md\` before you change it.\n`,
      ...ignoreFiles("dist"),
      ...Containers.filesOf(image),
    },
  }
}
