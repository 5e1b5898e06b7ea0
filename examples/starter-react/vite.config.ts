import process from "node:process"
import react from "@vitejs/plugin-react"
import { defineConfig } from "vite"

/** The node of `main.ts dev`, which starts Vite with this variable. */
const target = process.env.SYNOD_URL ?? "http://127.0.0.1:7200"

export default defineConfig({
  plugins: [react()],
  // The node prints to the same terminal.
  clearScreen: false,
  server: {
    // Add the paths of your own routes. Leave out `changeOrigin`: the node refuses pages of another origin.
    proxy: {
      "/synod/v1": { target, ws: true },
      "/provider.json": { target },
      "/dev/": { target },
    },
  },
})
