# SPDX-License-Identifier: MIT
"""Checks that the examples in the docs match the files that the tests run.

usage: doc_examples.py MARKDOWN_FILE...

The comment `<!-- from FILE -->` above a code block names its source. Exits with status 1 if that
file doesn't contain the block.
"""

import pathlib
import re
import sys

root = pathlib.Path(__file__).parents[2]
count = 0
for document in sys.argv[1:]:
    for file, text in re.findall(
        r"<!-- from (\S+) -->\n```\w*\n(.*?)```\n", pathlib.Path(document).read_text(), re.DOTALL
    ):
        count += 1
        if text not in (root / file).read_text():
            sys.exit("%s: the example is not in %s" % (document, file))

print("doc examples: %d match their source files" % count)
