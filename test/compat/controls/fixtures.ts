/**
 * Runs the JUnit fixture exactly as docs/testing/http-controls.md shows it. The folder old-pytest/ holds the pytest
 * example from version 0.13. Users have copied that example, so it must keep working unchanged.
 */

import assert from 'node:assert/strict'
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { BUILT_OTTLA } from '../../harness/node.js'
import { describeEnd, run, runOrThrow } from '../../harness/process.js'
import { codeBlocks } from '../../support/markdown.js'
import { eventually } from '../../support/wait.js'
import { pythonPackages } from '../cache.js'
import { kafkaClasspath, mavenPackages } from '../java.js'
import { versions } from '../versions.js'
import { JAVA_FLAGS } from './faults.js'
import type { Checks } from './started-node.js'

export const pytestPython = () =>
  pythonPackages('pytest', { pytest: versions.pytest, 'confluent-kafka': versions.confluentKafka })

export const junitJars = () =>
  mavenPackages('junit', [
    `org.junit.platform:junit-platform-console-standalone:${versions.junitPlatform}`,
    `com.fasterxml.jackson.core:jackson-databind:${versions.jackson}`,
  ])

const CRASHING_TEST = `import os, signal

def test_crash(ottla):
    assert any(name.startswith("ottla-") for name in os.listdir(os.environ["TMPDIR"]))
    os.kill(os.getpid(), signal.SIGKILL)
`

/** Makes a project with the code blocks whose first line names a file. */
function projectIn(directory: string) {
  const page = readFileSync('docs/testing/http-controls.md', 'utf8')
  for (const { fileName, code } of codeBlocks(page)) if (fileName) writeFileSync(join(directory, fileName), code)
  const [bin, temporary] = [join(directory, 'node_modules', '.bin'), join(directory, 'temporary')]
  for (const folder of [bin, temporary]) mkdirSync(folder, { recursive: true })
  writeFileSync(join(directory, 'package.json'), '{}')
  writeFileSync(join(bin, 'ottla'), `#!/bin/sh\nexec '${process.execPath}' '${BUILT_OTTLA}' "$@"\n`, { mode: 0o755 })
  return {
    // npx must use this command, and never a package of the registry.
    options: { cwd: directory, env: { TMPDIR: temporary, npm_config_offline: 'true' }, timeoutMs: 300_000 },
    assertNoData: () =>
      assert.deepEqual(
        readdirSync(temporary).filter(name => name.startsWith('ottla-')),
        [],
      ),
  }
}

export const fixtureChecks: Checks = {
  'the old conftest.py, whose node also ends when pytest is killed': async ({ directory }) => {
    const { options, assertNoData } = projectIn(directory)
    cpSync('test/compat/controls/old-pytest', directory, { recursive: true })
    const python = await pytestPython()
    assert.match((await runOrThrow(python, ['-m', 'pytest', 'test_orders.py'], options)).stdout, /\b3 passed/)
    assertNoData()
    writeFileSync(join(directory, 'test_crash.py'), CRASHING_TEST)
    const crashed = await run(python, ['-m', 'pytest', 'test_crash.py'], options)
    assert.ok(crashed.signal === 'SIGKILL' && !crashed.timedOut, describeEnd(crashed))
    await eventually(async () => assertNoData(), 60_000)
  },
  'the fixture for JUnit': async ({ directory }) => {
    const { options, assertNoData } = projectIn(directory)
    symlinkSync(process.cwd(), join(directory, 'node_modules', 'ottla'))
    const classpath = ['-cp', `.:${await junitJars()}/*:${await kafkaClasspath()}`]
    await runOrThrow('javac', [...classpath, 'Ottla.java', 'OrdersTest.java'], options)
    const launcher = ['org.junit.platform.console.ConsoleLauncher', 'execute', '--select-class', 'OrdersTest']
    const { stdout } = await runOrThrow('java', [...JAVA_FLAGS, ...classpath, ...launcher], options)
    assert.match(stdout, /\b2 tests successful/)
    assertNoData()
  },
}
