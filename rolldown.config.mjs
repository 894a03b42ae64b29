import { createHash } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseSync, transformSync } from 'rolldown/utils'
import { collectLicenses } from './dist/src/cli/packaging/licenses.js'
import { findBundledPackages, findInstalledPackages, readManifest } from './dist/src/cli/packaging/packages.js'
import { withoutPrivateNames } from './dist/src/cli/packaging/plain-fields.js'
import { buildSbom, SBOM_PATH } from './dist/src/cli/packaging/sbom.js'
import { consolePage } from './web/build.mjs'

/*
 * What the package ships, from the output of tsc:
 *
 *   main.cjs, main.js                 the command; the second is its released path, and starts a little slower
 *   index.js, index.cjs, library.cjs  the library for `import` and `require`
 *   index.d.ts, index.d.cts           its types
 *   jest.*, vitest.*                  ottla/jest and ottla/vitest, with their types
 *   licenses.txt, sbom.cdx.json       the bundled and installed packages: src/cli/packaging/
 *   program.cjs, broker.cjs, …        scripts that all of them load: src/cli/compiled-scripts.ts
 *   batch-worker.cjs                  the script of the threads for large batches
 *   schema-worker.cjs                 the script of the thread for large schemas
 *   messages-worker.cjs               the script of the thread for the messages of the console
 *   console/                          the page of the web console: web/build.mjs
 *
 * Only the page is minified: for scripts it saves no time at start, and stack traces stay readable.
 */
const dir = 'dist/bundle'
rmSync(dir, { recursive: true, force: true })

/** The patterns in this file have slashes, but on Windows the ids of modules have backslashes. */
const slashed = id => id.replaceAll('\\', '/')
/** A function that tells whether one of the patterns matches the id of a module. */
function matching(...patterns) {
  return id => patterns.some(pattern => pattern.test(slashed(id)))
}

/** Packages with native code. All others become part of the scripts. */
const external = ['fs-native-extensions']
/**
 * All that every broker uses is one script: calls from script to script are slower than those within one. TLS and SASL
 * are loaded only by the nodes that use them, and so are automatic balancing and tiered storage.
 */
const brokerModules =
  /dist\/(protocol|storage)\/|dist\/src\/(?!(cli|kafka-client|object-store|planner|serde|services|telemetry|testing|tiered|tools)\/|index\.|main\.|broker\/\w+\/start-(balancer|tiering)\.|controller\/balancer\/|security\/(tls|sasl)\/|runtime\/(x509\/|node\/(tls|lookup-process)))/

/** Other commands use these, too. As scripts of their own, they would make each start read more files. */
const programModules = /node_modules\/commander\/|dist\/src\/cli\/(program|output|signals)\.js/

/** Small modules that each start needs, but that other scripts use too. */
const startModules =
  /dist\/src\/(cli\/node\/(exposure|first-format|host-name|load-config)|kafka-client\/address|services\/node-servers)\.js/
/** The same for each embedded broker. */
const dataModules =
  /dist\/src\/(kafka-client\/(leader-requests|partitions)|testing\/controls\/data\/(encoding-input|json-input|operation|record-input|topic-input)|testing\/warnings)\.js/

/** The modules that run for each request, record or tick. */
const isHot = matching(
  /dist\/protocol\/(reader|writer)\.js/,
  /dist\/storage\/(log|producers|queue|segment|system)\//,
  /dist\/src\/base\/json-reader\.js/,
  /dist\/src\/serde\/(record-codec|files\/[\w-]+|formats\/(budget|json-text|avro\/(decode|encode|wire)))\.js/,
  /dist\/src\/cli\/admin\/records\/import-progress\.js/,
  /dist\/src\/(copies|health|raft|repair|replication|server)\//,
  /dist\/src\/runtime\/([\w-]+|node\/(network|busy-poll))\.js/,
)

/** See src/cli/packaging/plain-fields.ts. */
const plainFields = {
  name: 'plain-fields',
  transform(source, id) {
    if (!isHot(id) || !/^(export )?class /m.test(source)) return null
    const renamed = withoutPrivateNames(source, parseSync(id, source).program)
    const { code, errors } = transformSync(id, renamed, {
      // Only a target without class fields makes the compiler assign them in the constructor.
      target: 'es2021',
      assumptions: { setPublicClassFields: true },
    })
    return errors.length === 0 ? code : this.error(errors[0].message)
  },
}

const EXPORT_GETTER =
  /^Object\.defineProperty\(exports, "([\w$]+)", \{\s+enumerable: true,\s+get: function\(\) \{\s+return ([\w$]+);\s+\}\s+\}\);$/gm
const CONSTANT = /(?<=^(?:const|(?:async )?function\*?) )[\w$]+|(?<=^var )[\w$]+(?= = class )/gm

/** Exports constants, functions and classes by assignment. Rolldown defines a getter for each, which slows the start. */
function withPlainExports(code) {
  const constants = new Set(code.match(CONSTANT))
  return code.replace(EXPORT_GETTER, (getter, name, local) =>
    constants.has(local) ? `exports.${name} = ${local};` : getter,
  )
}

/** Lets the namespace of a module of Node.js inherit from the module. Rolldown defines a getter for each member. */
function withPlainNamespaces(code) {
  return code.replace(/^(node_\w+) = \w+\.__toESM\(\1, 1\);$/gm, '$1 = { __proto__: $1, default: $1 };')
}

/** Rolldown declares classes with `var`, which makes optimized code load and check the class at each use. */
function withConstantClasses(code) {
  return code.replace(/^var (?=[\w$]+ = class )/gm, 'const ')
}

/** Puts the hash of each script into its first line, and replaces all characters that are not ASCII. */
const asScripts = {
  name: 'as-scripts',
  generateBundle(_options, bundle) {
    for (const chunk of Object.values(bundle)) {
      const code = withConstantClasses(withPlainNamespaces(withPlainExports(chunk.code))).replace(
        /[\u0080-\uffff]/g,
        character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
      )
      chunk.code = `// ${createHash('sha256').update(code).digest('hex').slice(0, 16)}\n${code}`
    }
  },
}

/**
 * The part that both entries share. A bundler copies only the entry into a program, because the scripts, their bytecode,
 * the native packages and the page of the console are read from files. The copy then loads the installed package.
 */
const loadLibrary = `function loadLibrary(createRequire, ownPath) {
  const name = 'library-loader.cjs'
  const finders = [
    from => from.resolve('./' + name),
    from => from.resolve('ottla').replace(/index\\.cjs$/, name),
  ]
  let cause
  for (const place of [ownPath, process.argv[1]]) {
    for (const find of place === undefined ? [] : finders) {
      let path
      try {
        path = find(createRequire(place))
      } catch (error) {
        cause ??= error
        continue
      }
      return createRequire(place)(path).library
    }
  }
  // Deno refuses to look for files without the permission to read.
  if (cause?.name === 'NotCapable') throw cause
  const message =
    'ottla cannot find its files. It cannot be part of a bundle: install it where the program runs, and mark it as ' +
    "external (esbuild: --external:ottla; bun build: --external ottla; webpack: externals: { ottla: 'commonjs ottla' }; " +
    "Rollup: external: ['ottla']; Vite: ssr.external: ['ottla'])."
  throw Object.assign(new Error(message, { cause }), { code: 'MODULE_NOT_FOUND' })
}
`
const OUTSIDE_SANDBOX =
  '// Jest runs modules in a sandbox that has its own globals, mocks and fake timers. The broker runs outside of it.'

// An older Node.js lacks `getBuiltinModule`, but must get as far as the check of its version.
const requireEntry = `'use strict'
${OUTSIDE_SANDBOX}
const modules = process.getBuiltinModule?.('node:module') ?? require('node:module')
module.exports = loadLibrary(modules.createRequire, typeof __filename === 'string' ? __filename : undefined)

${loadLibrary}`

const importEntry = names => `import imported from 'node:module'

${OUTSIDE_SANDBOX}
const modules = process.getBuiltinModule?.('node:module') ?? imported
// A bundler that converts this module to CommonJS may leave import.meta empty.
const ownPath = import.meta.url ?? (typeof __filename === 'string' ? __filename : undefined)

export const { ${names.join(', ')} } = loadLibrary(modules.createRequire, ownPath)

${loadLibrary}`

/** The modules of all bundles that were built so far. */
const moduleIds = new Set()
const collectModules = {
  name: 'collect-modules',
  generateBundle() {
    for (const id of this.getModuleIds()) moduleIds.add(id)
  },
}

/** Writes the licenses and the SBOM. Call it after all bundles are built. */
export function describePackages() {
  const packages = [...findBundledPackages(moduleIds), ...findInstalledPackages()]
  writeFileSync(`${dir}/licenses.txt`, collectLicenses(packages))
  writeFileSync(SBOM_PATH, buildSbom(readManifest('.'), packages))
}

/** Writes the files that package.json names under `exports`. */
const entries = {
  name: 'entries',
  generateBundle(_options, bundle) {
    const types = bundleTypes('dist/types/src/index.d.ts')
    this.emitFile({ type: 'asset', fileName: 'index.cjs', source: requireEntry })
    this.emitFile({ type: 'asset', fileName: 'index.js', source: importEntry(bundle['library.cjs'].exports) })
    for (const fileName of ['index.d.ts', 'index.d.cts']) this.emitFile({ type: 'asset', fileName, source: types })
  },
}

const IMPORT = /^import (?:type )?(\{[^}]*\}) from '([^']+)';\n/gm
const RE_EXPORT = /^(export (?:type )?)(\{[^}]*\}) from '([^']+)';\n/gm
/** A function or constant with its comment. Types do not refer to it, so only public ones are needed. */
const VALUE = /^(?:\/\*\*(?:(?!\*\/)[\s\S])*\*\/\n)?export declare (?:function|const) (\w+).*\n(?:[ }].*\n)*/gm
const DECLARATION = /^(?:export )?(?:declare )?(interface|type|function|const|class) (\w+)/gm

/** One text with the declarations of a module and of all that it imports; it exports what the module exports. */
function bundleTypes(entry) {
  const texts = new Map()
  const visit = path => {
    if (texts.has(path)) return
    const text = readFileSync(path, 'utf8')
    texts.set(path, text)
    for (const match of [...text.matchAll(IMPORT), ...text.matchAll(RE_EXPORT)]) {
      const [names, from] = match.slice(-2)
      if (!from.startsWith('.') || / as /.test(names)) {
        throw new Error(`${path}: public types may use only relative imports without "as": ${match[0]}`)
      }
      visit(join(path, '..', from).replace(/\.js$/, '.d.ts'))
    }
  }
  visit(join(entry))
  const names = new Set()
  const declare = (_, kind, name) => {
    if (names.has(name)) throw new Error(`the public types declare ${name} twice`)
    names.add(name)
    return `${kind === 'interface' || kind === 'type' ? '' : 'declare '}${kind} ${name}`
  }
  const [own, ...others] = texts.values()
  const isPublic = name => new RegExp(`\\b${name}\\b`).test(own)
  return [
    own.replace(RE_EXPORT, '$1$2;\n').replace(' preserve="true"', ''),
    ...others.map(text =>
      text
        .replace(IMPORT, '')
        .replace(/^export \{\};\n/gm, '')
        .replace(VALUE, (statement, name) => (isPublic(name) ? statement : ''))
        .replace(DECLARATION, declare),
    ),
  ].join('')
}

/** The entry for a test runner. It takes the library and its types from the entry with the same extension. */
function runnerEntry(name, extension) {
  const plugin = {
    name: 'runner-entry',
    resolveId: id => (id === '../../index.js' ? { id: `./index.${extension}`, external: true } : null),
    generateBundle() {
      if (extension !== 'js') return
      const source = readFileSync(`dist/types/src/testing/runners/${name}.d.ts`, 'utf8')
      this.emitFile({ type: 'asset', fileName: `${name}.d.ts`, source: source.replace('../../index.js', './index.js') })
      this.emitFile({
        type: 'asset',
        fileName: `${name}.d.cts`,
        source: source.replace('../../index.js', './index.cjs'),
      })
    },
  }
  return {
    input: `dist/src/testing/runners/${name}.js`,
    platform: 'node',
    external: ['vitest', '@jest/globals'],
    makeAbsoluteExternalsRelative: false,
    plugins: [plugin],
    output: {
      dir,
      format: extension === 'js' ? 'esm' : 'cjs',
      entryFileNames: `${name}.${extension}`,
      comments: false,
    },
  }
}

const bundles = [
  consolePage(`${dir}/console`, ids => collectLicenses(findBundledPackages(ids))),
  runnerEntry('jest', 'js'),
  runnerEntry('jest', 'cjs'),
  // Vitest can only be imported.
  runnerEntry('vitest', 'js'),
  {
    input: {
      program: 'dist/src/cli/program.js',
      library: 'dist/src/index.js',
      'schema-worker': 'dist/src/services/registry/schema-worker.js',
      'messages-worker': 'dist/src/services/console/api/messages/thread/messages-worker.js',
    },
    platform: 'node',
    external,
    plugins: [plainFields, asScripts, entries],
    output: {
      dir,
      format: 'cjs',
      strict: true,
      entryFileNames: '[name].cjs',
      chunkFileNames: '[name].cjs',
      codeSplitting: {
        groups: [
          { name: 'broker', test: matching(brokerModules, startModules) },
          { name: 'program', test: matching(programModules) },
          { name: 'data', test: matching(dataModules) },
        ],
      },
      // Functions that V8 takes from its cache cannot import.
      dynamicImportInCjs: false,
      comments: false,
    },
  },
  {
    input: 'dist/src/runtime/node/batch-worker.js',
    platform: 'node',
    external,
    output: { dir, format: 'cjs', strict: true, entryFileNames: '[name].cjs', comments: false },
  },
  {
    input: { 'library-loader': 'dist/src/cli/library.js' },
    platform: 'node',
    output: { dir, format: 'cjs', entryFileNames: '[name].cjs', comments: false },
  },
  {
    input: 'dist/src/main.js',
    platform: 'node',
    external: matching(/\/cli\/program\.js$/),
    // A Node.js that is too old must get as far as the check of its version, even one that lacks `?.` and `node:`.
    transform: { target: 'es2019' },
    output: [
      {
        dir,
        format: 'cjs',
        entryFileNames: '[name].cjs',
        paths: id => id.replace(/^node:/, ''),
        dynamicImportInCjs: false,
        comments: false,
      },
      { dir, format: 'esm', comments: false },
    ],
  },
]

export default bundles.map(options => ({ ...options, plugins: [...(options.plugins ?? []), collectModules] }))
