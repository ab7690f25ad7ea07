# CPack runs this script on the staged files, just before it builds the Debian packages. The script adds a changelog to each package
# and compresses the man pages, as Debian's policy requires. It also turns the server's zoo.cfg into a template.

function(compress)
  execute_process(COMMAND gzip -9 --no-name ${ARGN} COMMAND_ERROR_IS_FATAL ANY)
endfunction()

string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)
file(GLOB directories LIST_DIRECTORIES true "${CPACK_TEMPORARY_DIRECTORY}/*/usr/share/doc/*")
foreach(directory IN LISTS directories)
  file(WRITE "${directory}/changelog"
       "zkrecipes (${CPACK_PACKAGE_VERSION}) unstable; urgency=medium\n\n"
       "  * The changes are listed in /usr/share/doc/zkrecipes-doc/NEWS.gz, which is\n    in the package zkrecipes-doc.\n\n"
       " -- ${CPACK_PACKAGE_CONTACT}  ${date}\n")
  file(CHMOD "${directory}/changelog" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  compress("${directory}/changelog")
endforeach()

file(GLOB texts "${CPACK_TEMPORARY_DIRECTORY}/*/usr/share/man/man1/*.1" "${CPACK_TEMPORARY_DIRECTORY}/*/usr/share/doc/*/NEWS")
if(texts)
  compress(${texts})
endif()

# The server's postinst writes /etc/zkr-server/zoo.cfg. As a conffile, it could not differ between a new installation and an upgrade.
set(server "${CPACK_TEMPORARY_DIRECTORY}/server")
if(EXISTS "${server}")
  # Unlike file(MAKE_DIRECTORY), install does not depend on the umask.
  execute_process(COMMAND install -D -m 644 etc/zkr-server/zoo.cfg usr/share/zkr-server/zoo.cfg WORKING_DIRECTORY "${server}"
                  COMMAND_ERROR_IS_FATAL ANY)
  file(REMOVE "${server}/etc/zkr-server/zoo.cfg")
endif()
