"""Writes the classes that a start of Apache ZooKeeper loads into an archive for -XX:SharedArchiveFile. Usage: archive_classes.py FILE"""

import sys
import tempfile

from servers import FAST_JVM, apache_process

with tempfile.TemporaryDirectory() as folder:
    server = apache_process(folder, jvm=(*FAST_JVM, f"-XX:ArchiveClassesAtExit={sys.argv[1]}"))
    try:
        server.wait()
    finally:
        server.process.terminate()
        server.process.wait()
