import { closeSync, existsSync, openSync, readSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { Script } from 'node:vm'
import { identifyNodeBuild } from './node-build.js'

/*
 * Most of the time between the start of a process and its first response is spent on compiling. So the build runs the
 * bundled scripts once and keeps the bytecode that V8 made of them:
 *
 *   dist/bundle/broker.cjs                 a script, which is an ordinary CommonJS module
 *               broker.<id>.<node>.cache   the bytecode of its functions that run at startup
 *
 * <id> is the script's hash, and <node> names the build of Node.js that made the bytecode. Every other build compiles
 * the script instead. We cannot leave that decision to V8, which compares only its version and flags: different
 * releases of Node.js can have the same V8 version, and crash on each other's bytecode.
 */

export interface CompiledScript {
  readonly script: Script
  /** The path of the script's bytecode file, which may not exist. */
  readonly cachePath: string
  /** Whether the cached bytecode was used. False if there is none, or if V8 runs with other flags. */
  readonly isFromCache: boolean
}

type Exports = Readonly<Record<string, unknown>>

/** The first line of a script consists of this prefix and the id of the script. */
const ID_PREFIX = '// '
const ID_LENGTH = 16

/** The CommonJS wrapper. It has no line break, so that line numbers in stack traces match the file. */
const OPENING = '(function(exports,require,module,__filename,__dirname){'
const CLOSING = '\n})'

/** Fills `target` from the start of a file, and returns it. */
function readInto(target: Buffer, path: string): Buffer {
  const descriptor = openSync(path, 'r')
  try {
    for (let at = 0; at < target.length;) {
      const bytes = readSync(descriptor, target, at, target.length - at, at)
      if (bytes === 0) throw new Error(`${path} changed while it was read`)
      at += bytes
    }
    return target
  } finally {
    closeSync(descriptor)
  }
}

/** Loads the scripts of one folder, which `require` each other by './name.cjs'. */
export class CompiledScripts {
  readonly #folder: string
  readonly #shownFolder: string
  readonly #onCompiled: (script: CompiledScript) => void
  readonly #requirePackage: NodeJS.Require
  readonly #nodeBuild = identifyNodeBuild()
  readonly #modules = new Map<string, { exports: Exports }>()

  /**
   * `shownFolder` is the folder that stack traces show. V8 may store it in the bytecode, so the build passes a
   * placeholder instead of its own path. `onCompiled` receives each script before it runs. This class keeps no
   * reference to a script, so that the bytecode can be freed.
   */
  constructor(folder: string, shownFolder = folder, onCompiled: (script: CompiledScript) => void = () => {}) {
    this.#folder = folder
    this.#shownFolder = shownFolder
    this.#onCompiled = onCompiled
    this.#requirePackage = createRequire(join(folder, 'main.cjs'))
  }

  /** Whether the script exists. It does not when Ottla runs from unbundled sources. */
  has(name: string): boolean {
    return existsSync(join(this.#folder, name))
  }

  /** Runs the script unless it ran before; returns what it exports. */
  load(name: string): Exports {
    const known = this.#modules.get(name)
    if (known !== undefined) return known.exports
    const path = join(this.#folder, name)
    const require = (id: string): unknown => (id.startsWith('./') ? this.load(id.slice(2)) : this.#requirePackage(id))
    // An object that begins without a prototype is a hash table in V8, which takes hundreds of exports faster.
    const module = { exports: Object.setPrototypeOf(Object.create(null), Object.prototype) }
    const run = this.#compile(name, path).runInThisContext()
    this.#modules.set(name, module)
    run(module.exports, require, module, path, this.#folder)
    // V8 gives a prototype a fixed layout once it is in use. Only then can it inline calls from script to script.
    Object.create(module.exports)
    return module.exports
  }

  #compile(name: string, path: string): Script {
    // One buffer holds first the text and then the bytecode, because touching new memory takes longer than reading.
    // The bytecode is about as large as the text. Spare room costs nothing while it is untouched.
    const end = OPENING.length + statSync(path).size
    const memory = Buffer.allocUnsafeSlow(2 * end)
    const file = readInto(memory.subarray(OPENING.length, end), path)
    const id = file.toString('latin1', ID_PREFIX.length, ID_PREFIX.length + ID_LENGTH)
    // Concatenate bytes rather than strings, which V8 would copy into its heap. Scripts are ASCII, so latin1 is safe.
    memory.write(OPENING)
    const code = memory.toString('latin1', 0, end + memory.write(CLOSING, end))
    const cachePath = path.replace(/cjs$/, `${id}.${this.#nodeBuild ?? 'unknown'}.cache`)
    const cacheBytes = this.#nodeBuild === null ? 0 : (statSync(cachePath, { throwIfNoEntry: false })?.size ?? 0)
    const room = cacheBytes <= memory.length ? memory : Buffer.allocUnsafeSlow(cacheBytes)
    const cachedData = cacheBytes === 0 ? undefined : readInto(room.subarray(0, cacheBytes), cachePath)
    const filename = join(this.#shownFolder, name)
    const script = new Script(code, { filename, ...(cachedData === undefined ? {} : { cachedData }) })
    const isFromCache = cachedData !== undefined && script.cachedDataRejected === false
    this.#onCompiled({ script, cachePath, isFromCache })
    return script
  }
}
