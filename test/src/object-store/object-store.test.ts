import { randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { openStore } from '#src/object-store/open-store.js'
import { MemoryBucket, MemoryStore } from '../../support/stores/memory-store.js'
import { STORE_CONTRACT, type StoreUnderTest } from '../../support/stores/store-contract.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { mockBucket } from './s3/support.js'

const STORES: Record<string, (context: TestContext) => Promise<StoreUnderTest>> = {
  async 'a folder'(context) {
    const path = scratchFolder(context)
    return {
      store: (await openStore(join(path, 'new'))).withPrefix('own/'),
      async interruptUpload(key) {
        const file = join(path, 'new/own', `${key}.${randomBytes(8).toString('hex')}.upload`)
        mkdirSync(dirname(file), { recursive: true })
        writeFileSync(file, 'half')
      },
    }
  },

  async 'a bucket'(context) {
    const { mock, open } = await mockBucket(context)
    mock.objects.clear()
    mock.pageSize = 1
    return { store: open(), interruptUpload: async key => void mock.beginUpload(`own/${key}`) }
  },

  async 'the store in memory'() {
    const bucket = new MemoryBucket()
    return {
      store: new MemoryStore(bucket, 'own/'),
      async interruptUpload(key) {
        const id = randomBytes(8).toString('hex')
        bucket.unfinished.set(id, { key: `own/${key}`, id, startedMs: Date.now() })
      },
    }
  },
}

for (const [name, open] of Object.entries(STORES)) {
  for (const [behaviour, check] of Object.entries(STORE_CONTRACT)) {
    test(`${name} ${behaviour}`, async context => {
      const subject = await open(context)
      await check(subject).finally(() => subject.store.close())
    })
  }
}
