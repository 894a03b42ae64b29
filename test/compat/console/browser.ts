import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import type { Browser } from 'playwright-core'
import { succeeds, systemPackages } from '../cache.js'

const NAMES = ['chromium', 'chromium-browser', 'google-chrome']

/** Starts the Chromium of this machine, or installs Debian's. */
export async function startBrowser(): Promise<Browser> {
  const candidates = (process.env.PATH ?? '').split(delimiter).flatMap(folder => NAMES.map(name => join(folder, name)))
  const find = () => process.env.CHROMIUM || candidates.find(path => existsSync(path))
  // The checks of the layout depend on the font.
  const hasFont = async () => !existsSync('/etc/debian_version') || succeeds('dpkg', ['-s', 'fonts-liberation'])
  await systemPackages([
    { packages: ['chromium'], present: async () => find() !== undefined },
    { packages: ['fonts-liberation'], present: hasFont },
  ])
  const executablePath = find()
  if (executablePath === undefined) throw new Error('install Chromium (apt-get install chromium), or set CHROMIUM')
  const { chromium } = await import('playwright-core')
  // Chromium contacts its maker's services by itself unless their names do not resolve.
  const onlyLoopback = '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1'
  const args = [onlyLoopback, '--no-proxy-server', '--disable-gpu', '--disable-lcd-text', '--font-render-hinting=none']
  return chromium.launch({ executablePath, args, handleSIGINT: false, handleSIGTERM: false })
}
