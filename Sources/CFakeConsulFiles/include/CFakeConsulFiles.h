/* SPDX-License-Identifier: MIT */
/* Files that are part of the binary: pages, texts, scenarios. */
#ifndef CFILES_H
#define CFILES_H

struct cfiles_file {
    const char *name;
    const unsigned char *start;
    const unsigned char *end;
};

/* All files. The last element has no name. */
const struct cfiles_file *cfiles_files(void);

#endif
