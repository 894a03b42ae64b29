import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, type SuiteContext } from '../../harness/checks.js'
import { runOrThrow } from '../../harness/process.js'
import { compatDirectory } from '../broker.js'
import { installed, npmPackages, requireJava } from '../cache.js'
import { copyClient } from '../suites/kafkajs.js'
import { versions } from '../versions.js'
import type { Docker } from './daemon.js'
import { IMAGE } from './images.js'

const programs = join(compatDirectory, 'clients', 'testcontainers')
/** The module for Node.js expects a version of Confluent's image as the tag. 8.4 corresponds to Kafka 4.4. */
const TAG_FOR_NODE = `${IMAGE}:8.4.0`
const START_TIMEOUT_MS = 180_000

/** Start no helper containers, and connect to localhost even if this machine is a container. */
const SETTINGS = {
  TESTCONTAINERS_RYUK_DISABLED: 'true',
  TESTCONTAINERS_CHECKS_DISABLE: 'true',
  TESTCONTAINERS_HOST_OVERRIDE: 'localhost',
}

const nodePackages = () =>
  npmPackages('testcontainers', { '@testcontainers/kafka': versions.testcontainersNode, kafkajs: versions.kafkajs })

async function javaJars(): Promise<string> {
  const pom = readFileSync(join(programs, 'pom.xml'), 'utf8').replace('TESTCONTAINERS', versions.testcontainersJava)
  const directory = await installed('java-testcontainers', pom, async partial => {
    await requireJava()
    writeFileSync(join(partial, 'pom.xml'), pom)
    const args = ['-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=jars']
    await runOrThrow('mvn', args, { cwd: partial, timeoutMs: 600_000 })
  })
  return join(directory, 'jars')
}

export async function installTestcontainers(): Promise<void> {
  await nodePackages()
  await javaJars()
}

/** Starts the image with the Kafka modules of Testcontainers. */
export async function testcontainersChecks(context: SuiteContext, docker: Docker): Promise<void> {
  const env = { ...docker.env, ...SETTINGS }
  await check(context, 'Testcontainers for Java starts the image', async () => {
    const args = ['-cp', `${await javaJars()}/*`, join(programs, 'Main.java'), `${IMAGE}:latest`]
    const { stdout } = await runOrThrow('java', args, { env, timeoutMs: START_TIMEOUT_MS })
    assert.match(stdout, /^read hello$/m)
  })
  await check(context, 'Testcontainers for Node.js starts the image', async () => {
    await docker.docker(['tag', IMAGE, TAG_FOR_NODE])
    const cwd = await nodePackages()
    copyClient('testcontainers', cwd)
    const args = ['main.mjs', TAG_FOR_NODE]
    const { stdout } = await runOrThrow(process.execPath, args, { cwd, env, timeoutMs: START_TIMEOUT_MS })
    assert.match(stdout, /^read hello$/m)
  })
}
