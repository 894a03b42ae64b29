/**
 * Node.js starts a process for each test file, and loading the broker takes longer than most files need for their tests.
 * So neighbouring files share a process, unless they depend on its state or change it.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'

const NEEDS_OWN_PROCESS = [
  // The test file changes global state, listens to process events, or inspects the process's resources.
  /\bprocess\.(?!(env|execPath|platform|versions?|pid|cwd|roles|js)\b)\w|process\.env\S* =[^=]|\(process\b(\.env)?,/,
  /globalThis|fake-browser|syncBuiltinESMExports/,
  // The test file imports other test files to run them again, but a process loads each file only once.
  /import\('.*\.test\.js'/,
  // The kept decoders are enabled for the whole process.
  /enableKeptDecoders/,
  // Top-level `beforeEach` and `afterEach` hooks would also run for the tests of later files.
  /^(before|after)Each\(/m,
]
/** Their tests check what remains in the process, such as sockets and timers. */
const FOLDERS_OF_OWN_PROCESSES = /^(src\/runtime\/node|src\/testing(?!\/controls)|storage\/system)\//

export function compiledPath(path: string): string {
  return `dist/test/${path.replace(/\.ts$/, '.js')}`
}

/**
 * Writes the scripts that run these test files, whose paths are relative to test/, and returns their paths. The files
 * that can share a process form `groups` scripts. The files that run alone come last, and even out the load.
 */
export function scriptsOf(paths: readonly string[], groups: number): string[] {
  const texts = new Map(paths.map(path => [path, readFileSync(`test/${path}`, 'utf8')]))
  const isolated = paths.filter(
    path => FOLDERS_OF_OWN_PROCESSES.test(path) || NEEDS_OWN_PROCESS.some(pattern => pattern.test(texts.get(path)!)),
  )
  const shared = paths.filter(path => !isolated.includes(path))
  const filesPerProcess = Math.ceil(shared.length / groups)
  // Node.js starts the scripts in name order.
  // The long ones sort first, so that all cores finish at about the same time.
  const scripts = isolated.map(path => writeScript('single', [path]))
  while (shared.length > 0) scripts.push(writeScript('group', shared.splice(0, filesPerProcess)))
  return scripts
}

function writeScript(kind: string, members: readonly string[]): string {
  const script = `dist/test/shared/${kind}-${members[0]!.replace(/\W/g, '-')}-${members.length}.js`
  const list = JSON.stringify(members.map(compiledPath), null, 2)
  mkdirSync('dist/test/shared', { recursive: true })
  writeFileSync(script, `import { runInTurn } from '../harness/run-in-turn.js'\nawait runInTurn(${list})\n`)
  return script
}
