import assert from 'node:assert/strict'
import { closeSync, mkdirSync, mkdtempSync, openSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { freePort } from '../../harness/ports.js'
import { runOrThrow } from '../../harness/process.js'
import { askAddress } from '../../support/cluster-client.js'
import { createLedTopic, newProducerId, sendNumbered } from '../../support/plain-requests.js'
import { whyNoSlowDisk } from '../../support/slow/disk.js'
import { spawnBroker } from '../../support/spawned-broker.js'
import { waitFor } from '../../support/wait.js'
import { succeeds, systemPackages } from '../cache.js'
import type { Runtime } from './runtime.js'

/** Calls `use` with a FUSE mount that renames a removed file to `.fuse_hidden…` while a program has it open. */
async function onFuse(use: (path: string) => Promise<void>): Promise<void> {
  await systemPackages([{ packages: ['bindfs'], present: () => succeeds('bindfs', ['--version']) }])
  const root = mkdtempSync(join(tmpdir(), 'ottla-fuse-'))
  const [stored, mounted] = [join(root, 'stored'), join(root, 'mounted')]
  for (const path of [stored, mounted]) mkdirSync(path)
  await runOrThrow('bindfs', [stored, mounted])
  try {
    await use(mounted)
  } finally {
    await runOrThrow('umount', ['--lazy', mounted])
    rmSync(root, { recursive: true })
  }
}

async function deleteOpenTopic(mounted: string): Promise<void> {
  const [port, data] = [await freePort(2), join(mounted, 'data')]
  const address = `127.0.0.1:${port}`
  const node = await spawnBroker({ port, data, overrides: { 'log.segment.delete.delay.ms': '0' } })
  const warnings = () => node.output.split('cannot be removed yet').length - 1
  const serveAfterWarning = async (count: number, topic: string): Promise<void> => {
    await waitFor('a warning', () => warnings() >= count || !node.isRunning)
    assert(node.isRunning, node.output)
    await createLedTopic(address, topic, 1)
    await sendNumbered(address, topic, await newProducerId(address), 0)
  }
  try {
    await serveAfterWarning(0, 'orders')
    const segment = openSync(join(data, 'orders-0', `${'0'.repeat(20)}.log`), 'r')
    await askAddress(address, DeleteTopics, { topicNames: ['orders'], timeoutMs: 30_000 }, 5)
    await serveAfterWarning(1, 'orders')
    await node.stop()
    await node.start()
    await serveAfterWarning(2, 'payments')

    closeSync(segment)
    await waitFor('the removal', () => !readdirSync(data).some(name => name.endsWith('-delete')))
    await node.stop()
  } finally {
    await node.kill()
  }
}

export const fuse: Runtime = {
  about: 'a node on a FUSE mount, which needs root',
  checks: async () => {
    const name = 'a node serves and restarts while another program has a segment of a deleted topic open'
    const obstacle = whyNoSlowDisk()
    if (obstacle !== null) console.log(`skipped fuse: ${obstacle}`)
    return obstacle === null ? { [name]: () => onFuse(deleteOpenTopic) } : {}
  },
}
