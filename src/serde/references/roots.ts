import { basename, join, resolve } from 'node:path'

/** Returns the root of a package: `src` for `com.acme` in `src/com/acme`. Empty if the folders do not match. */
export function packageRoot(folder: string, name: string): string[] {
  let root = folder
  for (const part of name.split('.').reverse()) {
    if (basename(resolve(root)) !== part) return []
    root = join(root, '..')
  }
  return [root]
}

/** Returns the parent of each folder called `name` in the path of `folder`, nearest first. */
export function rootsAbove(folder: string, name: string): string[] {
  const roots: string[] = []
  for (let inner = folder; basename(resolve(inner)) !== ''; inner = join(inner, '..')) {
    if (basename(resolve(inner)) === name) roots.push(join(inner, '..'))
  }
  return roots
}
