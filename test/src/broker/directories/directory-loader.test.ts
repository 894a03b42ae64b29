import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DirectoryLoader } from '#src/broker/directories/directory-loader.js'
import type { DynamicConfig } from '#src/broker/dynamic-config.js'
import { openLogDirectory } from '#storage/directory/log-directory.js'
import { configOf, put, rig } from '../../../storage/support.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

test('emptying a log whose start offset is beyond its end is logged as a warning', async () => {
  const { directory, disk, log } = rig()
  put(log, ['a', 'b'])
  await directory.close(1, () => 2)
  disk.replaceFile('/data/log-start-offset-checkpoint', Buffer.from('0\n1\nevents 0 99\n'))
  const logger = keepingLogger()
  const config = { ofTopic: () => configOf() } as unknown as DynamicConfig
  const next = openLogDirectory({ disk, path: '/data' })
  await new DirectoryLoader([next], config, new VirtualClock(), logger).onMetadata()
  const [told] = logger.lines.filter(({ level }) => level === 'warn')
  assert.equal(told!.message, 'repaired a log')
  const { topic, notes } = told!.fields as { readonly topic: string; readonly notes: readonly string[] }
  assert.equal(topic, 'events')
  assert.match(notes.join(), /ended before its start offset 99. It is empty now/)
})
