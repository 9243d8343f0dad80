# SPDX-License-Identifier: MIT
"""Checks that the examples in our pages are what the tests run.

usage: quotes.py PAGE...

The comment `<!-- from FILE -->` above a code block says where it comes from. Ends with status 1 if the file has no such text.
"""

import pathlib
import re
import sys

root = pathlib.Path(__file__).parents[2]
quotes = 0
for page in sys.argv[1:]:
    for file, text in re.findall(
        r"<!-- from (\S+) -->\n```\w*\n(.*?)```\n", pathlib.Path(page).read_text(), re.DOTALL
    ):
        quotes += 1
        if text not in (root / file).read_text():
            sys.exit("%s: the example is not in %s" % (page, file))
print("quotes: %d examples are as tested" % quotes)
