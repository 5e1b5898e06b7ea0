/** The configuration of the project's tests, with `Rerunner`. */
import { defineConfig, mergeConfig } from "vitest/config"
import usual from "../../vitest.config.ts"

export default defineConfig((env) => mergeConfig(usual(env), { test: { runner: "./test/mutation/Rerunner.ts" } }))
