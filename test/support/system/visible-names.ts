import { type PathLike, readdirSync } from 'node:fs'

/** Lists a folder of the repository without hidden files, such as the .DS_Store of macOS and swap files of editors. */
export function visibleNames(folder: PathLike): string[] {
  return readdirSync(folder).filter(name => !name.startsWith('.'))
}
