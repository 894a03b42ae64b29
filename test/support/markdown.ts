/** The anchor that GitHub gives to a heading. */
export function headingAnchor(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\w\- ]/g, '')
    .replaceAll(' ', '-')
}

/** Returns the section of a page that has this anchor, with its subsections. Throws if there is no such section. */
export function findSection(page: string, anchor: string): string {
  // Code blocks are matched too, so that a shell comment is not taken for a heading.
  const headings = [...page.matchAll(/^```[\s\S]*?^```$|^(#+) (.*)$/gm)].filter(([, level]) => level !== undefined)
  const start = headings.find(([, , title]) => headingAnchor(title!) === anchor)
  if (start === undefined) throw new Error(`the page has no section #${anchor}`)
  const end = headings.find(heading => heading.index > start.index && heading[1]!.length <= start[1]!.length)
  return page.slice(start.index, end?.index)
}
