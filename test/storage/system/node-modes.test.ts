import assert from 'node:assert/strict'
import fs from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { makeDurableDirectory } from '#storage/durable-directory.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { lockFile } from '#storage/system/node-lock.js'
import { asRoot, folderWithMode, modeOf, modesBelow, useUmask, withModes } from '../../support/system/modes.js'

const CONTENT = Buffer.from('content')
const [USER, OTHER_USER, GROUP] = [4001, 4002, 4003]
const disk = nodeDisk()

/** Creates files and folders in every way that a disk has. */
async function fill(folder: string): Promise<void> {
  const threads = disk.threads!()!
  disk.makeDirectory(join(folder, 'a/b'))
  await threads.makeDirectory(join(folder, 'a/b/c'))
  for (const place of [folder, join(folder, 'a/b/c')]) {
    disk.open(join(place, 'opened'), { create: true }).close()
    await threads.close(await threads.open(join(place, 'opened-async'), { create: true }))
    disk.writeFile(join(place, 'written'), CONTENT)
    disk.replaceFile(join(place, 'replaced'), CONTENT)
    await disk.replaceFileAsync(join(place, 'replaced-async'), CONTENT)
    disk.lock(join(place, 'lock'))!.release()
  }
  assert.notEqual(lockFile(join(folder, 'lock-with-owner-file'), null), null)
}

function ownersBelow(folder: string): string[] {
  const entries = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' })
  return [...new Set(entries.map(name => fs.statSync(join(folder, name))).map(({ uid, gid }) => `${uid}:${gid}`))]
}

async function asUser(uid: number, groups: number[], work: () => Promise<void>): Promise<void> {
  const before = process.getgroups!()
  process.setgroups!(groups)
  process.setegid!(uid)
  process.seteuid!(uid)
  try {
    await work()
  } finally {
    process.seteuid!(0)
    process.setegid!(0)
    process.setgroups!(before)
  }
}

for (const [parent, file, folder] of [
  ['700', '600', '700'],
  ['755', '600', '700'],
  ['775', '600', '700'],
  ['1777', '600', '700'],
  ['750', '640', '750'],
  ['770', '660', '770'],
  ['2750', '640', '2750'],
  ['2775', '660', '2770'],
  ['2777', '660', '2770'],
] as const) {
  for (const umask of [0, 0o077]) {
    test(
      `in a folder ${parent}, files get ${file} and folders ${folder} with umask ${umask}`,
      withModes,
      async context => {
        const path = folderWithMode(context, Number.parseInt(parent, 8))
        useUmask(context, umask)
        await fill(path)
        assert.deepEqual(modesBelow(path), [`file ${file}`, `folder ${folder}`])
        assert.equal(modeOf(path), parent)
      },
    )
  }
}

test('a new top folder is closed in a home folder, and shared in a volume with the setgid bit', withModes, context => {
  const modesIn = (mode: number) => {
    const parent = folderWithMode(context, mode)
    makeDurableDirectory(disk, join(parent, 'ottla/data'))
    return modesBelow(parent)
  }
  assert.deepEqual([modesIn(0o750), modesIn(0o2775)], [['folder 700'], ['folder 2770']])
})

test('a file keeps its mode when it is opened or replaced, but not that of a leftover', withModes, async context => {
  const folder = folderWithMode(context, 0o770)
  await fill(folder)
  const files = ['opened', 'opened-async', 'written', 'replaced', 'replaced-async', 'lock'].map(name =>
    join(folder, name),
  )
  for (const path of files) fs.chmodSync(path, 0o604)
  for (const name of ['a', 'lock-with-owner-file.owner']) fs.rmSync(join(folder, name), { recursive: true })
  fs.writeFileSync(join(folder, 'new.tmp'), 'a longer leftover')
  fs.chmodSync(join(folder, 'new.tmp'), 0o666)

  await fill(folder)
  disk.replaceFile(join(folder, 'new'), CONTENT)
  assert.deepEqual(new Set(files.map(modeOf)), new Set(['604']))
  assert.deepEqual([modeOf(join(folder, 'new')), fs.readFileSync(join(folder, 'new'))], ['660', CONTENT])
})

test('a file system that refuses changes of modes still works', withModes, async context => {
  const folder = folderWithMode(context, 0o770)
  useUmask(context, 0o077)
  const refusal = Object.assign(new Error('EPERM'), { code: 'EPERM' })
  for (const name of ['fchmod', 'fchmodSync'] as const) {
    context.mock.method(fs, name, () => {
      throw refusal
    })
  }
  disk.makeDirectory(join(folder, 'folder'))
  disk.replaceFile(join(folder, 'replaced'), CONTENT)
  await disk.replaceFileAsync(join(folder, 'replaced-async'), CONTENT)
  assert.deepEqual(modesBelow(folder), ['file 600', 'folder 700'])
})

test('a pod whose user changes can still write in a volume with fsGroup', asRoot, async context => {
  const volume = folderWithMode(context, 0o755)
  fs.chownSync(volume, 0, GROUP)
  fs.chmodSync(volume, 0o2775)
  useUmask(context, 0o022)
  await asUser(USER, [GROUP], () => fill(volume))
  await asUser(OTHER_USER, [GROUP], async () => {
    const file = disk.open(join(volume, 'a/b/c/opened'), { create: true })
    file.append([CONTENT])
    file.close()
    await disk.replaceFileAsync(join(volume, 'a/b/c/replaced'), CONTENT)
    disk.lock(join(volume, 'lock'))!.release()
  })
  assert.deepEqual(modesBelow(volume), ['file 660', 'folder 2770'])
})

for (const [mode, groups] of [
  [0o750, [GROUP]],
  [0o2750, []],
  [0o2770, []],
] as const) {
  test(`a sidecar in the group of a folder ${mode.toString(8)} reads all of it`, asRoot, async context => {
    const folder = folderWithMode(context, 0o700)
    fs.chownSync(folder, USER, GROUP)
    fs.chmodSync(folder, mode)
    useUmask(context, 0o022)
    await asUser(USER, [...groups], () => fill(folder))
    assert.deepEqual(ownersBelow(folder), [`${USER}:${GROUP}`])
    await asUser(OTHER_USER, [GROUP], async () => {
      assert.deepEqual(fs.readFileSync(join(folder, 'a/b/c/replaced')), CONTENT)
    })
  })
}

test(
  "what root creates in a user's folder belongs to that user, unless the folder is public",
  asRoot,
  async context => {
    const ownersIn = async (mode: number) => {
      const folder = folderWithMode(context, mode)
      fs.chownSync(folder, USER, GROUP)
      await fill(folder)
      return ownersBelow(folder)
    }
    assert.deepEqual([await ownersIn(0o755), await ownersIn(0o1777)], [[`${USER}:${GROUP}`], ['0:0']])
  },
)

test('a file that root replaces keeps its owner', asRoot, context => {
  const folder = folderWithMode(context, 0o1777)
  disk.replaceFile(join(folder, 'file'), CONTENT)
  fs.chownSync(join(folder, 'file'), USER, GROUP)
  disk.replaceFile(join(folder, 'file'), CONTENT)
  assert.deepEqual(ownersBelow(folder), [`${USER}:${GROUP}`])
})
