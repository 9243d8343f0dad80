# SPDX-License-Identifier: MIT
"""A worker that deletes old backups."""

import time

import settings

backup_ages = [1, 10, 100]

while True:
    settings.refresh()
    if settings.retention_days is not None:
        backup_ages = [age for age in backup_ages if age <= settings.retention_days]
    time.sleep(5)
