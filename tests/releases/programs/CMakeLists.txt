# A project that uses each target of the installed CMake package. scripts/check-install
# builds it, with the version of the libraries in RELEASE.

cmake_minimum_required(VERSION 4.4)
project(programs C CXX)

foreach(unsuitable 0.999 999 0.1...0.2 0.1...<${RELEASE})
    find_package(etcdraft ${unsuitable} QUIET)
    if(etcdraft_FOUND)
        message(FATAL_ERROR "${etcdraft_VERSION} was accepted for ${unsuitable}")
    endif()
endforeach()
find_package(etcdraft REQUIRED)
find_package(etcdraft 0.1 REQUIRED)
find_package(etcdraft 0.1...${RELEASE} REQUIRED)
find_package(etcdraft ${RELEASE} EXACT REQUIRED)

set(CMAKE_CXX_STANDARD 23)
add_compile_options(-Wall -Wextra -Werror -pedantic)

add_executable(counter ../examples/counter.cc)
target_link_libraries(counter etcdraft::member)
add_executable(tls tls.c)
target_link_libraries(tls etcdraft::member-tls)
add_executable(one_node ../examples/one_node.c)
target_link_libraries(one_node etcdraft::core)
add_executable(durable_node ../examples/durable_node.c)
target_link_libraries(durable_node etcdraft::store)
