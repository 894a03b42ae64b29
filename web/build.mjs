import { readdirSync, readFileSync } from 'node:fs'
import { brotliCompressSync, constants, gzipSync } from 'node:zlib'

/*
 * Bundles the page. src/services/console/assets.ts serves the result:
 *
 *   index.html.gz, index.html.br
 *   NAME-HASH.js.gz, NAME-HASH.js.br, …   the frame, one script per area, one style sheet, the icon
 *
 * Only compressed files are shipped. Browsers accept Brotli only over TLS and from localhost, so gzip is needed, too.
 */

/** Higher levels take ten times as long and save a few per cent. */
const BROTLI = { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } }

/** All style sheets in the order of their paths, so that those of views come last. */
function styles() {
  const paths = readdirSync('web', { recursive: true }).map(path => path.replaceAll('\\', '/'))
  const own = paths.filter(path => path.endsWith('.css'))
  return ['node_modules/uplot/dist/uPlot.min.css', ...own.sort().map(path => `web/${path}`)]
    .map(path => readFileSync(path, 'utf8'))
    .join('\n')
    .replace(/\/\*[\s\S]*?\*\//g, '')
    .replace(/\s*\n\s*/g, ' ')
}

const page = {
  name: 'page',
  generateBundle(_options, bundle) {
    const emit = (name, source) => this.getFileName(this.emitFile({ type: 'asset', name, source }))
    const main = Object.values(bundle).find(chunk => chunk.isEntry)
    const tags = [
      `<link rel="icon" href="./assets/${emit('icon.svg', readFileSync('web/icon.svg'))}">`,
      `<link rel="stylesheet" href="./assets/${emit('styles.css', styles())}">`,
      `<script type="module" src="./assets/${main.fileName}"></script>`,
      ...main.imports.map(name => `<link rel="modulepreload" href="./assets/${name}">`),
    ]
    const source = readFileSync('web/index.html', 'utf8').replace('<!-- assets -->', tags.join('\n    '))
    this.emitFile({ type: 'asset', fileName: 'index.html', source })
  },
}

const compress = {
  name: 'compress',
  generateBundle(_options, bundle) {
    for (const [name, file] of Object.entries(bundle)) {
      const content = file.code ?? file.source
      this.emitFile({ type: 'asset', fileName: `${name}.gz`, source: gzipSync(content, { level: 9 }) })
      this.emitFile({ type: 'asset', fileName: `${name}.br`, source: brotliCompressSync(content, BROTLI) })
      delete bundle[name]
    }
  },
}

/** The options for rolldown. `licensesOf` gives the licenses of the packages to which modules belong. */
export function consolePage(dir, licensesOf) {
  const licenses = {
    name: 'licenses',
    generateBundle() {
      this.emitFile({ type: 'asset', fileName: 'licenses.txt', source: licensesOf(this.getModuleIds()) })
    },
  }
  return {
    input: 'web/main.tsx',
    platform: 'browser',
    tsconfig: 'web/tsconfig.json',
    plugins: [page, compress, licenses],
    output: {
      dir,
      format: 'esm',
      minify: true,
      comments: false,
      entryFileNames: '[name]-[hash].js',
      chunkFileNames: ({ name, facadeModuleId }) =>
        `${/views[\\/](\w+)[\\/]index/.exec(facadeModuleId ?? '')?.[1] ?? name}-[hash].js`,
      assetFileNames: '[name]-[hash][extname]',
      codeSplitting: { groups: [{ name: 'ui', test: /web[\\/]ui[\\/](?!plot)/ }] },
    },
  }
}
