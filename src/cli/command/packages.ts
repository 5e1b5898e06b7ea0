/**
 * Names the packages that a node loads lazily, so that Deno resolves them all at once when the program starts.
 *
 * In lazily loaded code, Deno 2.9.6 checks all of `node_modules` again for each import that it has not resolved yet.
 * This file loads nothing, because compilers drop unused imports. `import type` would not do: Deno skips it.
 *
 * @module
 */
// deno-lint-ignore-file verbatim-module-syntax
import * as _NodeTerminal from "@effect/platform-node-shared/NodeTerminal"
import * as _Acorn from "acorn"
import * as _Crc32 from "crc-32"
import * as _Crc32c from "crc-32/crc32c.js"
import * as _Cli from "effect/cli"
import * as _Sse from "effect/encoding/Sse"
import * as _Function from "effect/Function"
import * as _Etag from "effect/http/Etag"
import * as _FindMyWay from "effect/http/FindMyWay"
import * as _Headers from "effect/http/Headers"
import * as _HttpBody from "effect/http/HttpBody"
import * as _HttpEffect from "effect/http/HttpEffect"
import * as _HttpMethod from "effect/http/HttpMethod"
import * as _HttpMiddleware from "effect/http/HttpMiddleware"
import * as _HttpPlatform from "effect/http/HttpPlatform"
import * as _HttpRouter from "effect/http/HttpRouter"
import * as _HttpServer from "effect/http/HttpServer"
import * as _HttpServerError from "effect/http/HttpServerError"
import * as _HttpServerRequest from "effect/http/HttpServerRequest"
import * as _HttpServerResponse from "effect/http/HttpServerResponse"
import * as _ProblemDetails from "effect/http/ProblemDetails"
import * as _HttpApi from "effect/http-api/HttpApi"
import * as _HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import * as _HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import * as _HttpApiError from "effect/http-api/HttpApiError"
import * as _HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as _HttpApiMiddleware from "effect/http-api/HttpApiMiddleware"
import * as _HttpApiScalar from "effect/http-api/HttpApiScalar"
import * as _HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as _OpenApi from "effect/http-api/OpenApi"
import * as _PrometheusMetrics from "effect/observability/PrometheusMetrics"
import * as _Rpc from "effect/rpc/Rpc"
import * as _RpcGroup from "effect/rpc/RpcGroup"
import * as _RpcSchema from "effect/rpc/RpcSchema"
import * as _SchemaJit from "effect/schema/SchemaJITCompiler"
import * as _JsTokens from "js-tokens"
import * as _BulkLoad from "sorted-btree/extended/bulkLoad.js"
