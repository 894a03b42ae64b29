import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CompiledScripts } from './compiled-scripts.js'

/** The library's exports, shared by `import` and `require`. Loaded once per process, from bytecode if possible. */
export const library = new CompiledScripts(dirname(fileURLToPath(import.meta.url))).load('library.cjs')
